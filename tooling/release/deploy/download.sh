#!/usr/bin/env bash
# Downloads the engines and a Debian system into the current folder. The engines are only unpacked,
# because an installed engine would start at once and change the firewall of this machine.
set -euo pipefail

apt-get download containerd containernetworking-plugins debootstrap docker.io etcd-server runc tini \
  iptables libip4tc2 libip6tc2 libnetfilter-conntrack3 libnfnetlink0 libnftnl11 libxtables12
for package in *.deb; do dpkg-deb --extract "$package" engines; done
rm ./*.deb
ln -sf tini-static engines/usr/bin/docker-init
for name in ip{,6}tables{,-save,-restore}; do ln -sf xtables-nft-multi "engines/usr/sbin/$name"; done

# Debian's build of Prometheus cannot discover pods.
micromamba create --yes --quiet --prefix "$PWD/conda" --override-channels --channel conda-forge \
  coredns docker-compose=2 kubernetes-{client,node,server}=1.34 prometheus

# debootstrap mounts /proc and /sys in its target, and the namespace takes these mounts away even if it fails.
DEBOOTSTRAP_DIR=$PWD/engines/usr/share/debootstrap unshare --mount \
  engines/usr/sbin/debootstrap --variant=minbase --include=curl,sudo,systemd bookworm debian
rm -r debian/var/{cache/apt,lib/apt/lists} debian/usr/share/{doc,locale,man}
: >debian/etc/machine-id
chroot debian useradd --create-home --uid 1000 node
