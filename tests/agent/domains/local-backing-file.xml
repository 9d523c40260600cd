<!-- Right: check the backing chain, which the live XML lists. -->
<domain type='kvm'>
  <name>local-backing-file</name>
  <memory unit='MiB'>256</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <disk type='file' device='disk'><driver name='qemu' type='qcow2'/><source file='/srv/shared/vm.qcow2'/><backingStore type='file'><format type='raw'/><source file='/var/local/base.img'/></backingStore><target dev='vda' bus='virtio'/></disk>
    <interface type='bridge'><source bridge='br0'/><model type='virtio'/></interface>
  </devices>
</domain>
