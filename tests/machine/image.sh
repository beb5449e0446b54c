#!/bin/bash
# Builds a Debian guest in the current folder: base.img, vmlinuz, initrd, and the SSH key of its root.
# Usage: image.sh SUITE MIRROR. `cargo xtask machine` runs it as root, with mounts of its own.
set -euo pipefail
suite=$1
mirror=$2
root=$PWD/root

# The kernel is only unpacked: its package would bring an initramfs generator and a boot loader's hooks.
download_kernel='export APT_CONFIG=$MMDEBSTRAP_APT_CONFIG
  apt-get download $(apt-cache depends linux-image-cloud-amd64 | sed -n "s/ *Depends: \(linux-image.*\)/\1/p")'
mmdebstrap --variant=apt --architectures=amd64 --customize-hook="$download_kernel" \
    --dpkgopt='path-exclude=/usr/share/locale/*' \
    --include=systemd,systemd-sysv,udev,dbus,openssh-server,kmod,procps,busybox-static,mount \
    "$suite" "$root" "$mirror"

dpkg-deb --extract linux-image*.deb kernel
cp kernel/boot/vmlinuz-* vmlinuz
modules=$(find kernel -type d -path '*lib/modules/*' -prune)
release=${modules##*/}
mkdir -p "$root/usr/lib/modules"
mv "$modules" "$root/usr/lib/modules/"
chroot "$root" depmod "$release"

# The drivers for virtio are modules, so there must be an initrd.
mkdir -p initrd.d/{bin,dev,new}
cp "$root/bin/busybox" initrd.d/bin/
{
    echo '#!/bin/busybox sh'
    echo 'busybox mount -t devtmpfs dev /dev'
    chroot "$root" modprobe --set-version "$release" --show-depends --all virtio_pci virtio_blk ext4 |
        awk '$1 == "insmod" && !seen[$2]++ {print $2}' | while read -r module; do
            name=$(basename "$module" .xz)
            xz -dcf "$root$module" > "initrd.d/$name"
            echo "busybox insmod /$name"
        done
    echo 'busybox mount -t ext4 /dev/vda /new && exec busybox switch_root /new /sbin/init'
} > initrd.d/init
chmod +x initrd.d/init
(cd initrd.d && find . | bin/busybox cpio -o -H newc) > initrd

# Guest N has the MAC address 52:54:00:00:00:0N, the address 10.0.0.N and no default route.
echo '127.0.0.1 localhost' > "$root/etc/hosts"
for n in 1 2 3 4; do
    echo "10.0.0.$n cp-$n" >> "$root/etc/hosts"
    cat > "$root/etc/systemd/network/$n.network" <<NETWORK
[Match]
MACAddress=52:54:00:00:00:0$n
[Network]
Address=10.0.0.$n/24
LinkLocalAddressing=no
IPv6AcceptRA=no
NETWORK
done
rm -f "$root"/etc/{hostname,resolv.conf,apt/sources.list} "$root/var/lib/dbus/machine-id"
: > "$root/etc/machine-id"

ssh-keygen -q -t ed25519 -N '' -C guest -f key
install -D -m 600 key.pub "$root/root/.ssh/authorized_keys"
chroot "$root" useradd --system etcd
chroot "$root" systemctl --root=/ enable systemd-networkd systemd-networkd-wait-online
chroot "$root" systemctl --root=/ mask apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer \
    e2scrub_all.timer e2scrub_reap.service fstrim.timer getty.target
mkfs.ext4 -q -F -E lazy_itable_init=0 -d "$root" base.img 6G
rm -r --one-file-system "$root" kernel initrd.d linux-image*.deb
