#include "drivers/redis/mirror.h"

#include <algorithm>
#include <utility>

#include "drivers/os/private_files.h"
#include "drivers/pki/certificate.h"
#include "drivers/redis/lease.h"

namespace drivers::redis {

namespace {

namespace fs = std::filesystem;

/// The shared files begin with one of these paths.
constexpr std::array<std::string_view, 6> kShared{"hosts/",         "missed/",
                                                  "secrets/agent-", "pki/revoked.json",
                                                  "definitions/",   "energy/dry-run.json"};
constexpr std::size_t kFilesAtOnce = 100, kMaxFileBytes = 4 << 20;

// KEYS: version, digests.
constexpr const char* kReadDigests =
    "return {redis.call('GET', KEYS[1]) or '', redis.call('HGETALL', KEYS[2])}";

// KEYS: version, digests, texts, lease. ARGV: our lease, the old and the new version, and then the
// path, digest and text of each file. Without a digest, the file is deleted.
constexpr const char* kWriteFiles = R"(
if redis.call('GET', KEYS[4]) ~= ARGV[1] or (redis.call('GET', KEYS[1]) or '') ~= ARGV[2] then
  return 0
end
for i = 4, #ARGV, 3 do
  for key = 2, 3 do
    if ARGV[i + 1] == '' then
      redis.call('HDEL', KEYS[key], ARGV[i])
    else
      redis.call('HSET', KEYS[key], ARGV[i], ARGV[i + key - 1])
    end
  end
end
redis.call('SET', KEYS[1], ARGV[3])
return 1)";

std::string folder_of(std::string_view path) {
  return std::string{path.substr(0, path.find('/'))};
}

// A standby writes these paths, so none may lead out of its folder.
bool is_shared(std::string_view path) {
  return std::ranges::count(path, '/') == 1 && !path.contains('\0') && !path.ends_with(".new") &&
         !path.ends_with('.') && !path.ends_with('/') &&
         std::ranges::any_of(kShared, [&](auto start) { return path.starts_with(start); });
}

}  // namespace

Mirror::Mirror(reactor::Loop& loop, Connection& connection, os::DiskQueue& disk, const Keys& keys,
               std::string state_dir, std::string lease_value)
    : loop_(loop),
      connection_(connection),
      disk_(disk),
      keys_{keys.files(), keys.files() + ":digests", keys.files() + ":texts", keys.lease()},
      state_dir_(std::move(state_dir)),
      lease_value_(std::move(lease_value)) {
  for (const std::string_view start : kShared)
    folders_[folder_of(start)];
}

bool Mirror::wrote(const std::string& version) const {
  return holder_of(version) == holder_of(lease_value_);
}

// Each write replaces a file, and so changes the time of its folder. That time is coarse, so a
// folder that has just changed is read again. Large folders are read less often.
bool Mirror::scan() {
  bool any = false;
  for (auto& [name, folder] : folders_) {
    std::error_code missing;
    const auto changed = fs::last_write_time(state_dir_ + "/" + name, missing);
    if (changed == folder.changed || loop_.now() < folder.next_scan) continue;
    if (missing || fs::file_time_type::clock::now() - changed > std::chrono::seconds{1})
      folder.changed = changed;
    scan(name, folder);
    folder.next_scan = loop_.now() + reactor::Duration{folder.files.size() / 2};
    any = true;
  }
  return any;
}

void Mirror::scan(const std::string& name, Folder& folder) {
  auto gone = std::exchange(folder.files, {});
  std::error_code error;
  for (fs::directory_iterator file{state_dir_ + "/" + name, error}, end; file != end;
       file.increment(error)) {
    const std::string path = name + "/" + file->path().filename().string();
    if (!is_shared(path)) continue;
    const auto changed = folder.files[path] = file->last_write_time(error);
    if (const auto known = gone.extract(path); known && known.mapped() == changed) continue;
    if (const auto text = reactor::read_file(file->path(), kMaxFileBytes); text.ok())
      here_[path] = pki::digest_of(text.value());
  }
  for (const auto& [path, changed] : gone)
    here_.erase(path);
}

std::vector<std::string> Mirror::differences() const {
  std::vector<Digests::value_type> files;
  std::ranges::set_symmetric_difference(here_, there_, std::back_inserter(files));
  std::vector<std::string> out;
  for (const auto& [path, digest] : files)
    if (out.empty() || out.back() != path) out.push_back(path);
  return out;
}

void Mirror::read_digests(std::function<void(const std::string&)> then) {
  busy_ = true;
  connection_.command({"EVAL", kReadDigests, "2", keys_[0], keys_[1]},
                      [this, then = std::move(then)](const reactor::Result<Value>& reply) {
                        busy_ = false;
                        if (!reply.ok()) return;
                        there_.clear();
                        const std::vector<Value>& words = reply.value().items.at(1).items;
                        for (std::size_t i = 0; i + 1 < words.size(); i += 2)
                          if (is_shared(words[i].text))
                            there_.emplace(words[i].text, words[i + 1].text);
                        differs_ = true;
                        then(reply.value().items[0].text);
                      });
}

void Mirror::push(const std::string& version) {
  if (busy_) return;
  if (version != version_) return read_digests([this](const auto& read) { version_ = read; });
  if (scan() || differs_) write_some();
}

// A new leader writes its version even if no file differs. Otherwise, what a command changes in its
// folder during its next restart would be replaced by the files in Redis.
void Mirror::write_some() {
  std::vector<std::string> paths = differences();
  std::erase_if(paths, [this](const std::string& path) { return unsaved_.contains(path); });
  differs_ = paths.size() > kFilesAtOnce;
  if (paths.empty() && wrote(*version_)) return;
  paths.resize(std::min(paths.size(), kFilesAtOnce));
  const bool partial = differs_ && version_->empty();
  const std::string next = partial ? "" : holder_of(lease_value_) + " " + pki::random_hex(8);
  Words words{"EVAL", std::string{kAllowOom} + kWriteFiles, std::to_string(keys_.size())};
  words.insert(words.end(), keys_.begin(), keys_.end());
  words.insert(words.end(), {lease_value_, *version_, next});
  for (const std::string& path : paths) {
    const auto text = reactor::read_file(state_dir_ + "/" + path, kMaxFileBytes);
    for (Digests* side : {&here_, &there_})
      text.ok() ? void((*side)[path] = pki::digest_of(text.value())) : void(side->erase(path));
    words.insert(words.end(), {path, text.ok() ? here_[path] : "", text.ok() ? text.value() : ""});
  }
  busy_ = true;
  connection_.command(words, [this, next](const reactor::Result<Value>& reply) {
    busy_ = false;
    version_ = reply.ok() && reply.value().integer == 1 ? std::optional{next} : std::nullopt;
  });
}

void Mirror::pull(const std::string& version) {
  if (busy_ || (has(version) && unsaved_.empty())) return;
  read_digests([this](const std::string& read) {
    if (read.empty()) return;
    scan();
    fault_.clear();
    unsaved_.clear();
    fetch_some(differences(), read);
  });
}

void Mirror::fetch_some(std::vector<std::string> paths, const std::string& version) {
  busy_ = !paths.empty();
  if (!busy_) {
    version_ = version;
    return;
  }
  const auto some = paths.end() - static_cast<std::ptrdiff_t>(std::min(paths.size(), kFilesAtOnce));
  Words words{"HMGET", keys_[2]};
  words.insert(words.end(), some, paths.end());
  paths.erase(some, paths.end());
  connection_.command(words, [=, this](const reactor::Result<Value>& reply) {
    busy_ = reply.ok();
    if (!reply.ok()) return;
    auto path = words.begin() + 2;
    for (const Value& text : reply.value().items) {
      if (text.kind == Value::Kind::text) save(*path, text.text);
      if (!there_.contains(*path)) save(*path, std::nullopt);
      ++path;
    }
    disk_.then([=, this] { fetch_some(paths, version); });
  });
}

void Mirror::save(const std::string& path, const std::optional<std::string>& text) {
  const std::string folder = folder_of(path);
  const auto write = [state_dir = state_dir_, folder, path,
                      text]() -> reactor::Result<reactor::Unit> {
    const std::string file = state_dir + "/" + path;
    if (!text) {
      std::remove(file.c_str());
      return reactor::Unit{};
    }
    static_cast<void>(os::make_private_folder(state_dir + "/" + folder));  // the write tells
    return os::write_private_file(file, *text);
  };
  disk_.run(write, [=, this](const reactor::Result<reactor::Unit>& written) {
    if (!written.ok()) {
      fault_ = written.error().detail;
      unsaved_.insert(path);
      return;
    }
    if (text) {
      here_[path] = pki::digest_of(*text);
      folders_[folder].files.try_emplace(path);
    } else {
      here_.erase(path);
    }
    changed_hosts_ = changed_hosts_ || folder == "hosts" || folder == "secrets";
  });
}

}  // namespace drivers::redis
