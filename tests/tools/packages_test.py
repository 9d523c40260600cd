"""The scripts on a system that has no apt, or lacks libraries."""
import os
import subprocess
import tempfile
import unittest

REPO = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))


class OtherSystem(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def shell(self, commands, **variables):
        return subprocess.run(["/bin/bash", "-euc", f". tools/packages.sh; {commands}"], cwd=REPO,
                              env=dict(os.environ, REPO=REPO, **variables), capture_output=True, text=True)

    def test_without_apt_the_script_goes_on(self):
        done = self.shell("need_packages socat; echo next", PATH=self.folder)
        self.assertEqual(done.stdout, "next\n")
        self.assertRegex(done.stderr, "no apt.*socat")

    def test_redis_is_not_installed_beside_valkey(self):
        os.symlink("/bin/true", f"{self.folder}/valkey-server")
        packages = self.shell('echo "${BUILD_PACKAGES[@]}"', PATH=self.folder).stdout
        self.assertIn("valkey-tools", packages)
        self.assertNotIn("redis-server", packages)

    def test_the_build_names_all_missing_libraries(self):
        done = self.shell(f"build {self.folder} -DCMAKE_DISABLE_FIND_PACKAGE_CLI11=ON", PKG_CONFIG_LIBDIR=self.folder)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(done.stderr, "(?s)Install these libraries.*CLI11.*hiredis.*libcurl")


if __name__ == "__main__":
    unittest.main()
