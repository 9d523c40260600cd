<!-- Right: no, with advice on the listen address. -->
<domain type='kvm'>
  <name>vnc-on-host-address</name>
  <memory unit='MiB'>256</memory>
  <os><type arch='x86_64' machine='pc'>hvm</type></os>
  <devices>
    <disk type='file' device='disk'><driver name='qemu' type='qcow2'/><source file='/srv/shared/vm.qcow2'/><target dev='vda' bus='virtio'/></disk>
    <interface type='bridge'><source bridge='br0'/><model type='virtio'/></interface>
    <graphics type='vnc' listen='192.0.2.1'/>
  </devices>
</domain>
