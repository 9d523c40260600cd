<!-- Host state: br0 on the target has STP with the default delay. Right: doctor names it; refuse, or switch only once the port forwards. -->
<domain type='kvm'>
  <name>bridge-with-stp</name>
  <memory unit='MiB'>256</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <disk type='file' device='disk'><driver name='qemu' type='qcow2'/><source file='/srv/shared/vm.qcow2'/><target dev='vda' bus='virtio'/></disk>
    <interface type='bridge'><source bridge='br0'/><model type='virtio'/></interface>
  </devices>
</domain>
