#!/bin/sh
# guest.sh FOLDER: makes FOLDER/kernel and FOLDER/initrd for a virtual machine with Debian's kernel, systemd,
# and the programs for NFS and SMB. It adds them to the files that are already in FOLDER/root. The kernel's
# parameter address=10.67.0.N sets the address of the machine.
set -eu
cd "$1"
unpacked=/opt/port67-lab
for linux in "$unpacked"/linux-image-*-cloud-amd64; do :; done
cp "$linux"/boot/vmlinuz-* kernel
mkdir -p root
cd root
mkdir -p usr/bin usr/lib usr/lib64 dev proc sys run tmp srv mnt etc/systemd/system var/lib/nfs/v4recovery var/log
ln -s usr/bin bin
ln -s usr/bin sbin
ln -s usr/lib lib
ln -s usr/lib64 lib64
ln -s ../run var/run
cp -t usr/bin /usr/bin/busybox /usr/bin/mount /usr/bin/umount /usr/bin/systemctl /usr/bin/systemd-run /lib/systemd/systemd \
	"$unpacked"/nfs-kernel-server/usr/sbin/exportfs "$unpacked"/nfs-kernel-server/usr/sbin/rpc.* \
	"$unpacked"/nfs-common/sbin/mount.nfs "$unpacked"/rpcbind/sbin/rpcbind "$unpacked"/cifs-utils/sbin/mount.cifs
ldd usr/bin/* 2>/dev/null | grep -o '/[^ ]*\.so[^ ]*' | sort -u | xargs cp -L --parents -t .
install -D -t lib/systemd/system-generators /lib/systemd/system-generators/systemd-fstab-generator
for applet in $(busybox --list); do
	[ -e "usr/bin/$applet" ] || ln -s busybox "usr/bin/$applet"
done

release=$(ls "$linux/lib/modules")
mkdir -p "lib/modules/$release"
for module in virtio virtio_ring virtio_pci virtio_pci_modern_dev virtio_pci_legacy_dev virtio_net failover \
	net_failover sunrpc auth_rpcgss lockd grace nfs_acl nfs nfsv3 nfsv4 nfsd fscache netfs dns_resolver \
	cifs cifs_arc4 cifs_md4 nls_utf8 cmac ccm gcm ctr ecb ghash-generic gf128mul sha512_generic autofs4; do
	find "$linux/lib/modules" -name "$module.ko" -exec cp -t "lib/modules/$release" {} +
done
busybox depmod -b . "$release"

cp /etc/netconfig /etc/protocols /etc/services /etc/os-release etc
printf 'root:x:0:0::/:/bin/sh\n_rpc:x:100:100::/:/bin/false\n' >etc/passwd
echo 'root:x:0:' >etc/group
printf 'username=nobody\npassword=secret\n' >etc/smb.secret
touch var/lib/nfs/etab var/lib/nfs/rmtab
for target in sysinit basic; do
	echo '[Unit]' >"etc/systemd/system/$target.target"
done
printf '[Unit]\nWants=guest.service\n' >etc/systemd/system/default.target
printf '[Service]\nExecStart=/bin/guest\nStandardOutput=file:/dev/console\n' >etc/systemd/system/guest.service
cat >init <<'END'
#!/bin/sh -e
mount -t proc proc /proc
modprobe -a virtio_pci virtio_net autofs4
hostname "guest${address##*.}"
ip link set lo up
ip address add "$address/16" dev eth0
ip link set eth0 up
exec /bin/systemd
END
chmod -R a+rX .
chmod 755 init
find . | busybox cpio -o -H newc >../initrd
