"""A guest with UEFI and a TPM, for the lab and the room.

At its first boot, it seals a random secret in its TPM. At each boot, it adds a byte to a UEFI variable, and prints
the secret that it can unseal and the number of these bytes. So a lost or outdated file shows in that line.
"""
import lzma
import pathlib
import re
import shutil
import subprocess
import tempfile

INIT = r"""#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /dev /sys /tmp /vars
mount -t devtmpfs none /dev
mount -t sysfs none /sys
insmod /efivarfs.ko
mount -t efivarfs none /vars
cd /tmp
export TPM2TOOLS_TCTI=device:/dev/tpmrm0
# Without noda, each power cut would count as a wrong password.
if ! tpm2 unseal -c 0x81000001 >secret 2>/dev/null; then
  head -c 8 /dev/urandom | xxd -p | tr -d '\n' >new
  attributes='fixedtpm|fixedparent|userwithauth|noda'
  tpm2 createprimary -Q -G ecc -c parent -a "$attributes|sensitivedataorigin|restricted|decrypt"
  tpm2 create -Q -C parent -i new -c sealed -a $attributes
  tpm2 evictcontrol -Q -c sealed 0x81000001
  tpm2 unseal -c 0x81000001 >secret
fi
# A write begins with the attributes, which here say: permanent, and append. Linux lets anybody change a variable
# of its own crash dumps, but makes most others immutable.
variable=/vars/Boots-cfc8fc79-be2e-4ddc-97f0-9f98bfe298a0
printf '\107\0\0\0x' >boot
dd if=boot of=$variable conv=notrunc 2>/dev/null
echo "secret=$(cat secret) boots=$(tail -c +5 $variable | wc -c) end"
exec sleep 1000000
"""


def _files_of(program):
    libraries = subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout
    return [program, *re.findall(r"(/\S+) \(0x", libraries)]


def make_system(folder):
    """Writes `sealing.kernel` and `sealing.initrd` into this folder, from the packages of this machine."""
    kernel = max(pathlib.Path("/boot").glob("vmlinuz-*-cloud-amd64"))
    shutil.copyfile(kernel, f"{folder}/sealing.kernel")
    module, = pathlib.Path("/lib/modules", kernel.name.removeprefix("vmlinuz-")).rglob("efivarfs.ko*")
    device_driver, = pathlib.Path("/usr/lib").glob("*/libtss2-tcti-device.so.0")
    with tempfile.TemporaryDirectory() as root, open(f"{folder}/sealing.initrd", "wb") as initrd:
        for file in ["/bin/busybox", *_files_of("/usr/bin/tpm2"), *_files_of(str(device_driver))]:
            pathlib.Path(root + file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, root + file)
        with (lzma.open if module.suffix == ".xz" else open)(module, "rb") as packed:
            pathlib.Path(root, "efivarfs.ko").write_bytes(packed.read())
        pathlib.Path(root, "init").write_text(INIT, encoding="utf-8")
        pathlib.Path(root, "init").chmod(0o755)
        subprocess.run("find . | cpio --quiet -o -H newc", shell=True, cwd=root, stdout=initrd, check=True)


def definition(name, folder, devices=""):
    """`folder` is where the hosts have the guest's system. Its console goes to NAME.log there."""
    return f"""<domain type='qemu'><name>{name}</name><memory unit='MiB'>256</memory>
      <os><type arch='x86_64' machine='pc-q35-7.2'>hvm</type>
        <loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.fd</loader>
        <nvram template='/usr/share/OVMF/OVMF_VARS_4M.fd'/>
        <kernel>{folder}/sealing.kernel</kernel><initrd>{folder}/sealing.initrd</initrd>
        <cmdline>console=ttyS0 quiet no_timer_check mitigations=off</cmdline></os>
      <features><acpi/></features>
      <devices>{devices}<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>
        <serial type='file'><source path='{folder}/{name}.log' append='on'/></serial>
        <controller type='usb' model='none'/><memballoon model='none'/></devices></domain>"""


def reports_in(console):
    """The secret and the count of each boot."""
    return [(secret, int(boots)) for secret, boots in re.findall(r"secret=(\w*) boots=(\d+) end", console)]
