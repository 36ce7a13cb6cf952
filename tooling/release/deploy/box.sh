#!/usr/bin/env bash
# `box.sh FOLDER COMMAND…` runs a command as if on a machine of its own, which is named after FOLDER and keeps its
# /var there. The box has no route out, its cgroups lie below those of the caller, and the global settings of the
# kernel are read-only in it. When the command ends, so does every process, mount and firewall rule in the box.
set -euo pipefail

outside() {
  cgroups=()
  while IFS=: read -r _ controller path; do
    controller=${controller#name=}
    cgroups+=("/sys/fs/cgroup/${controller:-unified}$path/mosaik-box-$$")
  done </proc/self/cgroup
  mkdir "${cgroups[@]}"
  trap clean_up EXIT
  (
    for cgroup in "${cgroups[@]}"; do
      if [[ $cgroup == */cpuset/* ]]; then cp "$cgroup"/../cpuset.{cpus,mems} "$cgroup"; fi
      echo $BASHPID >"$cgroup/cgroup.procs"
    done
    exec unshare --net --mount --pid --uts --ipc --cgroup --kill-child --mount-proc bash "$0" --inside "$@"
  ) &
  wait $!
}

clean_up() {
  trap '' INT TERM
  jobs -pr | xargs --no-run-if-empty kill -KILL
  # A cgroup can be removed only after the kernel has ended its last process.
  for cgroup in "${cgroups[@]}"; do
    for _ in {1..60}; do
      if find "$cgroup" -type d -delete 2>/dev/null; then continue 2; fi
      sleep 1
    done
    echo "$cgroup could not be removed" >&2
  done
}

inside() {
  local folder=$1 hierarchies
  hierarchies=$(grep -E '^\S+ /sys/fs/cgroup/\S+ cgroup' /proc/mounts)
  umount --recursive /sys
  mount -t sysfs -o ro none /sys
  mount -t tmpfs none /sys/fs/cgroup
  while read -r _ path type options _; do mount --mkdir -t "$type" -o "$options" none "$path"; done <<<"$hierarchies"
  for path in /proc/sys/{fs,kernel,vm}; do mount --bind -o ro $path $path; done

  mkdir -p "$folder"/{lib,log}
  ln -s /run "$folder/run"
  mount --bind "$folder" /var
  mount -t tmpfs none /run
  # The unpacked engines appear as if they were installed. A box in this box inherits them.
  if [[ -v ENGINES ]]; then
    overlay /usr "$ENGINES/usr:/usr"
    overlay /etc /etc
    overlay /opt /opt
    rm -f /etc/resolv.conf
    echo "nameserver 10.88.0.1" >/etc/resolv.conf
    unset ENGINES
  fi
  mount --make-rshared /
  hostname "$(basename "$folder")"
  ip link set lo up
  exec tini-static -- "${@:2}"
}

overlay() {
  mkdir -p "/run/overlay$1"/{upper,work}
  mount -t overlay -o "lowerdir=$2,upperdir=/run/overlay$1/upper,workdir=/run/overlay$1/work" none "$1"
}

if [[ $1 == --inside ]]; then inside "${@:2}"; else outside "$@"; fi
