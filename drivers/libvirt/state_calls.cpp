#include "drivers/libvirt/state_calls.h"

#include <libvirt/virterror.h>
#include <openssl/crypto.h>

#include <filesystem>

#include "actors/base/text.h"
#include "drivers/os/gzip.h"
#include "drivers/settings.h"
#include "drivers/xml/node_text.h"
#include "drivers/xml/state_xml.h"

namespace drivers::libvirt {

using actors::ports::StateFile;
using actors::ports::StateFiles;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

// The UEFI variables of x86 have 528 KiB, and those of ARM 64 MiB. Nearly all of that is padding.
constexpr std::size_t kMaxFileBytes = 64 << 20, kMaxPackedBytes = 256 << 10;
constexpr std::size_t kStreamPieceBytes = 128 << 10;

// StateFile::content is the file in gzip's format, as hexadecimal digits. None: it is too large.
std::optional<std::string> packed(const std::string& bytes) {
  const auto small = os::gzip(bytes, os::Compression::small);
  if (!small || small->size() > kMaxPackedBytes) return std::nullopt;
  std::string out(2 * small->size() + 1, '\0');
  OPENSSL_buf2hexstr_ex(out.data(), out.size(), nullptr,
                        reinterpret_cast<const unsigned char*>(small->data()), small->size(), '\0');
  out.pop_back();
  return out;
}

std::optional<std::string> unpacked(const std::string& content) {
  std::string small(content.size() / 2, '\0');
  if (OPENSSL_hexstr2buf_ex(reinterpret_cast<unsigned char*>(small.data()), small.size(), nullptr,
                            content.c_str(), '\0') != 1)
    return std::nullopt;
  return os::gunzip(small);
}

/// One file, as a volume of the transient pool of its folder.
class FileAsVolume {
 public:
  FileAsVolume(const Conn& conn, std::filesystem::path path)
      : conn_(conn), path_(std::move(path)) {}
  ~FileAsVolume() {
    if (pool_) virStoragePoolDestroy(pool_.get());  // this deletes no file
  }
  FileAsVolume(FileAsVolume&&) = delete;

  /// None: there is no such file.
  Result<std::optional<std::string>> read() {
    if (!xml::is_in_libvirts_folders(path_.string()))
      return Error{Errc::refused,
                   actors::in_quotes(path_.string()) + " is not in libvirt's folders"};
    if (!open_pool(0)) {
      const virError* error = virGetLastError();
      const bool lacks_folder =
          error != nullptr && error->code == VIR_ERR_SYSTEM_ERROR && error->int1 == ENOENT;
      if (lacks_folder) return std::optional<std::string>{};
      return failure("opening the folder of");
    }
    volume_.reset(virStorageVolLookupByName(pool_.get(), path_.filename().c_str()));
    if (!volume_ && last_fault().code == VIR_ERR_NO_STORAGE_VOL)
      return std::optional<std::string>{};
    auto bytes = volume_ ? download() : std::nullopt;
    if (!bytes) return failure("reading");
    return bytes;
  }

  /// Call read() first. `time` is since 1970.
  bool has_changed_after(reactor::Duration time) const {
    if (!volume_) return false;
    pugi::xml_document volume;
    volume.load_string(take_text(virStorageVolGetXMLDesc(volume_.get(), 0)).value_or("").c_str());
    const double seconds =
        volume.select_node("volume/target/timestamps/mtime").node().text().as_double();
    return std::chrono::duration<double>{seconds} > time;
  }

  /// Call read() first. No `bytes`: only deletes the file. A failure leaves no part of a file.
  Result<Unit> replace(const std::optional<std::string>& bytes) {
    if (volume_ && virStorageVolDelete(volume_.get(), 0) != 0) return failure("deleting");
    if (!bytes) return Unit{};
    if (!pool_ && !open_pool(VIR_STORAGE_POOL_CREATE_WITH_BUILD))
      return failure("making the folder of");
    volume_.reset(virStorageVolCreateXML(pool_.get(), volume_xml(bytes->size()).c_str(), 0));
    if (!volume_) return failure("creating");
    if (upload(*bytes)) return Unit{};
    const Error error = failure("writing");
    virStorageVolDelete(volume_.get(), 0);
    return error;
  }

 private:
  // libvirt allows only one pool for each path, and virt-manager often makes one for the UEFI
  // variables. With "/." at its end, the path counts as another one. A controller that was killed
  // may have left our pool behind.
  bool open_pool(unsigned flags) {
    const Owned<virStoragePool> old{virStoragePoolLookupByName(conn_.get(), kStatePool),
                                    virStoragePoolFree};
    if (old) virStoragePoolDestroy(old.get());
    pugi::xml_document document;
    pugi::xml_node pool = document.append_child("pool");
    pool.append_attribute("type") = "dir";
    pool.append_child("name").text() = kStatePool;
    pool.append_child("target").append_child("path").text() = (path_.parent_path() / ".").c_str();
    pool_.reset(virStoragePoolCreateXML(conn_.get(), xml::text_of(pool).c_str(), flags));
    return pool_ != nullptr;
  }

  // The folder of the UEFI variables belongs to QEMU's user, who must be able to write the file.
  // libvirt gives the state of a TPM to swtpm's user at each start.
  std::string volume_xml(std::size_t bytes) const {
    pugi::xml_document folder, document;
    folder.load_string(take_text(virStoragePoolGetXMLDesc(pool_.get(), 0)).value_or("").c_str());
    pugi::xml_node volume = document.append_child("volume");
    volume.append_child("name").text() = path_.filename().c_str();
    volume.append_child("capacity").text() = bytes;
    pugi::xml_node permissions = volume.append_child("target").append_child("permissions");
    permissions.append_child("mode").text() = "0600";
    for (const auto& found :
         folder.select_nodes("pool/target/permissions/*[self::owner or self::group]"))
      permissions.append_copy(found.node());
    return xml::text_of(volume);
  }

  std::optional<std::string> download() const {
    const Owned<virStream> stream{virStreamNew(conn_.get(), 0), virStreamFree};
    if (!stream || virStorageVolDownload(volume_.get(), stream.get(), 0, 0, 0) != 0)
      return std::nullopt;
    std::string out, piece(kStreamPieceBytes, '\0');
    while (out.size() <= kMaxFileBytes) {
      const int size = virStreamRecv(stream.get(), piece.data(), piece.size());
      if (size < 0) return std::nullopt;
      if (size == 0) return virStreamFinish(stream.get()) == 0 ? std::optional{out} : std::nullopt;
      out.append(piece, 0, static_cast<std::size_t>(size));
    }
    virStreamAbort(stream.get());
    return std::nullopt;
  }

  bool upload(std::string_view bytes) const {
    const Owned<virStream> stream{virStreamNew(conn_.get(), 0), virStreamFree};
    if (!stream || virStorageVolUpload(volume_.get(), stream.get(), 0, bytes.size(), 0) != 0)
      return false;
    while (!bytes.empty()) {
      const int size =
          virStreamSend(stream.get(), bytes.data(), std::min(bytes.size(), kStreamPieceBytes));
      if (size <= 0) return false;
      bytes.remove_prefix(static_cast<std::size_t>(size));
    }
    return virStreamFinish(stream.get()) == 0;
  }

  Error failure(const std::string& verb) const {
    const Fault fault = last_fault();
    const bool is_alive = virConnectIsAlive(conn_.get()) == 1;
    return failed(is_alive ? Errc::refused : Errc::unreachable,
                  verb + " " + actors::in_quotes(path_.string()), fault,
                  "check that `virsh pool-list` works on that host");
  }

  const Conn& conn_;
  const std::filesystem::path path_;
  Owned<virStoragePool> pool_{nullptr, virStoragePoolFree};
  Owned<virStorageVol> volume_{nullptr, virStorageVolFree};
};

}  // namespace

Result<StateFiles> read_files(const Conn& conn, const std::vector<std::string>& paths) {
  StateFiles out;
  for (const std::string& path : paths) {
    const auto bytes = FileAsVolume{conn, path}.read();
    if (!bytes.ok()) return bytes.error();
    const auto content = bytes.value() ? packed(*bytes.value()) : std::string{};
    if (!content)
      return Error{Errc::refused, actors::in_quotes(path) + " has more than 256 KiB of data"};
    out.push_back({path, *content});
  }
  return out;
}

// An equal file may be the very same one, in a folder that all hosts share.
Result<Unit> write_files(const Conn& conn, const StateFiles& files,
                         std::optional<reactor::Duration> as_of) {
  for (const auto& [path, content] : files) {
    const auto wanted = content.empty() ? std::nullopt : unpacked(content);
    if (!wanted && !content.empty())
      return Error{Errc::refused, "the copy of " + actors::in_quotes(path) + " is damaged"};
    FileAsVolume file{conn, path};
    const auto present = file.read();
    if (!present.ok()) return present.error();
    if (present.value() == wanted || (as_of && file.has_changed_after(*as_of))) continue;
    if (const auto replaced = file.replace(wanted); !replaced.ok()) return replaced;
  }
  return Unit{};
}

}  // namespace drivers::libvirt
