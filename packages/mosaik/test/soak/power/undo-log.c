// A library for LD_PRELOAD that remembers what a process has not synced, so that disk.ts can take it back.
//
// It watches the files below $SOAK_DISK, and keeps these in $SOAK_UNDO, where ID is an inode with its time of birth:
//
//   writes-ID   the length of this file in use, and then a record for each write and truncation since the last sync
//   names-ID/   the entries of a directory at its last sync: a hard link for each file, and an empty folder for each folder
//   trigger     written by disk.ts: the process dies just before it has synced a file whose name matches this pattern
//
// The undo log outlives the process, as the page cache does, so kill -9 makes nothing durable.
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

// A record of an undo log. It is followed by the `length` bytes that the file had at `offset`, or zeros beyond its end.
struct record {
  int64_t is_truncation, size_before, offset, length;
};

// A file or a directory on the watched disk.
struct watched {
  int descriptor;
  struct statx status;
  char path[PATH_MAX], id[64];
};

// The main thread, the thread pool and the thread of SQLite all write.
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static const char *disk;
static int undo = -1;

// An incomplete undo log would make the soak pass for the wrong reason.
static long must(long result) {
  if (result >= 0) return result;
  perror("cannot keep the undo log");
  abort();
}

__attribute__((constructor)) static void begin(void) {
  disk = getenv("SOAK_DISK");
  undo = must(open(getenv("SOAK_UNDO"), O_DIRECTORY | O_CLOEXEC));
}

static int is_watched(int descriptor, struct watched *file) {
  struct statx *status = &file->status;
  if (undo < 0 || statx(descriptor, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, status) < 0) return 0;
  if (!S_ISREG(status->stx_mode) && !S_ISDIR(status->stx_mode)) return 0;
  char link[64];
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  file->path[must(readlink(link, file->path, PATH_MAX - 1))] = 0;
  size_t length = strlen(disk);
  if (strncmp(file->path, disk, length) != 0 || (file->path[length] != '/' && file->path[length] != 0)) return 0;
  long long born = status->stx_btime.tv_sec * 1000000000LL + status->stx_btime.tv_nsec;
  snprintf(file->id, sizeof file->id, "%s-%llu-%lld", S_ISDIR(status->stx_mode) ? "names" : "writes",
           (unsigned long long)status->stx_ino, born);
  file->descriptor = descriptor;
  return 1;
}

// Appends what a range of a file has to its undo log.
static void remember(struct watched *file, int is_truncation, int64_t offset, int64_t length) {
  pthread_mutex_lock(&mutex);
  struct stat status;
  must(fstat(file->descriptor, &status));
  struct record *record = calloc(1, sizeof *record + length);
  *record = (struct record){is_truncation, status.st_size, offset, length};
  // Closing a second descriptor would drop SQLite's locks on the file, so one is opened only if this one cannot read.
  if (offset < status.st_size && pread(file->descriptor, record + 1, length, offset) < 0) {
    int readable = must(open(file->path, O_RDONLY));
    must(pread(readable, record + 1, length, offset));
    close(readable);
  }
  int log = must(openat(undo, file->id, O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  int64_t end = sizeof end;
  must(pread(log, &end, sizeof end, 0));
  // The length is written before and after the record, so that a kill in between leaves a valid log.
  must(syscall(SYS_pwrite64, log, &end, sizeof end, 0L));
  end += must(syscall(SYS_pwrite64, log, record, sizeof *record + length, end));
  must(syscall(SYS_pwrite64, log, &end, sizeof end, 0L));
  close(log);
  free(record);
  pthread_mutex_unlock(&mutex);
}

// Makes the durable entries of a directory equal to its present ones. Other threads may change those meanwhile.
static void keep_names(struct watched *directory) {
  mkdirat(undo, directory->id, 0700);
  DIR *kept = fdopendir(must(openat(undo, directory->id, O_DIRECTORY)));
  DIR *present = fdopendir(must(openat(directory->descriptor, ".", O_DIRECTORY)));
  struct stat status;
  for (struct dirent *entry; (entry = readdir(present));) {
    const char *name = entry->d_name;
    if (entry->d_type == DT_DIR) mkdirat(dirfd(kept), name, 0700);
    unlinkat(undo, "draft", 0);
    if (entry->d_type == DT_REG && linkat(dirfd(present), name, undo, "draft", 0) == 0)
      must(renameat(undo, "draft", dirfd(kept), name));
  }
  for (struct dirent *entry; (entry = readdir(kept));) {
    if (fstatat(dirfd(present), entry->d_name, &status, 0) < 0)
      must(unlinkat(dirfd(kept), entry->d_name, entry->d_type == DT_DIR ? AT_REMOVEDIR : 0));
  }
  closedir(present);
  closedir(kept);
}

static int is_triggered(struct watched *file) {
  char pattern[NAME_MAX] = "";
  int trigger = openat(undo, "trigger", O_RDONLY);
  if (trigger < 0) return 0;
  must(read(trigger, pattern, sizeof pattern - 1));
  close(trigger);
  return fnmatch(pattern, strrchr(file->path, '/') + 1, 0) == 0;
}

static void make_durable(struct watched *file) {
  pthread_mutex_lock(&mutex);
  if (is_triggered(file)) {
    kill(getpid(), SIGKILL);
    for (;;) pause();
  }
  if (S_ISDIR(file->status.stx_mode)) keep_names(file);
  else if (unlinkat(undo, file->id, 0) < 0 && errno != ENOENT) must(-1);
  pthread_mutex_unlock(&mutex);
}

// All kinds of write end here. An offset of -1 is the position of the descriptor.
static ssize_t write_parts(int descriptor, const struct iovec *parts, int count, int64_t offset) {
  struct watched file;
  if (!is_watched(descriptor, &file)) return pwritev2(descriptor, parts, count, offset, 0);
  int flags = fcntl(descriptor, F_GETFL);
  int64_t length = 0, start = offset >= 0 ? offset : lseek(descriptor, 0, SEEK_CUR);
  for (int at = 0; at < count; at++) length += parts[at].iov_len;
  remember(&file, 0, flags & O_APPEND ? (int64_t)file.status.stx_size : start, length);
  ssize_t written = pwritev2(descriptor, parts, count, offset, 0);
  if (written >= 0 && (flags & O_DSYNC)) make_durable(&file);
  return written;
}

static int sync_with(long call, int descriptor) {
  struct watched file;
  int result = syscall(call, descriptor);
  if (result == 0 && is_watched(descriptor, &file)) make_durable(&file);
  return result;
}

int ftruncate64(int descriptor, off64_t size) {
  struct watched file;
  if (is_watched(descriptor, &file)) {
    int64_t removed = (int64_t)file.status.stx_size - size;
    remember(&file, 1, size, removed > 0 ? removed : 0);
  }
  return syscall(SYS_ftruncate, descriptor, size);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t length, off64_t offset) {
  return write_parts(descriptor, &(struct iovec){(void *)bytes, length}, 1, offset);
}

ssize_t pwritev64(int descriptor, const struct iovec *parts, int count, off64_t offset) {
  return write_parts(descriptor, parts, count, offset);
}

ssize_t write(int descriptor, const void *bytes, size_t length) { return pwrite64(descriptor, bytes, length, -1); }
ssize_t writev(int descriptor, const struct iovec *parts, int count) { return pwritev64(descriptor, parts, count, -1); }
int fsync(int descriptor) { return sync_with(SYS_fsync, descriptor); }
int fdatasync(int descriptor) { return sync_with(SYS_fdatasync, descriptor); }

// On a 64-bit system, these are other names for the same functions.
int ftruncate(int, off_t) __attribute__((alias("ftruncate64")));
ssize_t pwrite(int, const void *, size_t, off_t) __attribute__((alias("pwrite64")));
ssize_t pwritev(int, const struct iovec *, int, off_t) __attribute__((alias("pwritev64")));
