#include "tools/agent/copier/copier.h"

#include <fcntl.h>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <ranges>

#include "actors/agent/disk_rules.h"
#include "actors/base/json.h"
#include "actors/ports/probe.h"
#include "tools/agent/copier/confined.h"
#include "tools/agent/copier/disk_list.h"
#include "tools/agent/copier/failure.h"
#include "tools/agent/copier/overlays.h"

namespace tools::copier {

namespace {

using actors::ports::DiskOrder;
using actors::ports::DiskOutcome;
using actors::ports::DiskReport;
using actors::ports::DiskStep;

void tell(const DiskReport& report) {
  std::cout << actors::json_text(report) << '\n' << std::flush;
}

// The paths come from the source's definition of the VM.
void check_paths(const agent::AgentSettings& settings, const std::vector<DiskFile>& files) {
  if (files.empty() || files.size() > DiskFile::kMax)
    refuse("the order has no usable list of files");
  for (const DiskFile& file : files) {
    const Path path{file.path};
    const bool is_hidden = std::ranges::contains(path, drivers::xml::kCopiesFolder);
    if (!path.is_absolute() || path != path.lexically_normal() || !path.has_filename() || is_hidden)
      refuse("{} is no path of a disk", file.path);
    if (file.is_own && !file.volume && !is_local(settings, file.path))
      refuse("{} is on shared storage here", file.path);
  }
}

/// The steps of a move. Each saves its state before it changes a name, so the next order knows what
/// may have happened.
class Steps {
 public:
  Steps(const agent::AgentSettings& settings, const DiskOrder& order)
      : settings_(settings), order_(order), record_(order.vm) {}

  DiskReport run() {
    using actors::agent::DiskVerdict;
    switch (actors::agent::judge(record_, order_)) {
      case DiskVerdict::follow: follow(); break;
      case DiskVerdict::fence: fence(); break;
      case DiskVerdict::nothing_to_do: break;
      case DiskVerdict::refuse:
        refuse("the host cannot {} in move {}, because its disks are in the state {} of move {}",
               actors::name_of(order_.step), order_.move, actors::name_of(record_.state),
               record_.move);
    }
    return report_;
  }

 private:
  using enum actors::ports::DiskState;

  void follow() {
    switch (order_.step) {
      case DiskStep::list: return list();
      case DiskStep::receive: return receive();
      case DiskStep::freeze: return begin_freeze();
      case DiskStep::send: return send();
      case DiskStep::publish: return publish();
      case DiskStep::release: return release_vm();
      case DiskStep::accept: return accept();
      case DiskStep::retire: return retire();
      case DiskStep::withdraw: return withdraw();
      case DiskStep::thaw: return end_freeze();
      case DiskStep::remove: return remove();
    }
  }

  HiddenCopy copy_of(const DiskFile& file) const { return {order_.vm, file}; }

  void fence() {
    record_.move = order_.move;
    record_.peer = order_.peer;
    record_.save(record_.files.empty() ? owned : copy);
  }

  // Keeps only who has owned the disks.
  void settle(actors::ports::DiskState state, std::vector<DiskFile> copies = {}) {
    const actors::ports::DiskRecord& owners = record_;
    static_cast<Record&>(record_) = {owners, std::move(copies)};
    record_.copy_size = {};
    for (const DiskFile& file : record_.files)
      record_.copy_size += copy_of(file).size();
    record_.save(state);
  }

  void begin_move() {
    record_.move = order_.move;
    record_.peer = order_.peer;
    record_.files = order_.files;
  }

  const actors::ports::DiskLink& link() const {
    if (!order_.link) refuse("the order does not name the other copier");
    return *order_.link;
  }

  void watch(const actors::ports::DiskProgress& progress) {
    report_.progress = progress;
    tell(report_);
  }

  // The next controller asks again when the disks are frozen. The list must fit into an order.
  void list() {
    report_.files = record_.move == order_.move
                        ? record_.files
                        : list_disks(settings_, LocalDomain{settings_.libvirt, order_.vm});
    if (actors::json_text(report_.files).size() > actors::ports::kMaxProbeBytes)
      refuse("the VM has too many local files; delete some snapshots");
  }

  // ---- On the target.

  void receive() {
    check_paths(settings_, order_.files);
    if (LocalDomain{settings_.libvirt, order_.vm}.is_active()) refuse("the VM runs on this host");
    record_.present.clear();
    for (const DiskFile& file : order_.files) {
      if (!has_real_name(file)) continue;
      if (file.is_own) refuse("another file has the name {}", file.path);
      record_.present.push_back(file.path);
    }
    for (const DiskFile& old : record_.files)
      if (!std::ranges::contains(order_.files, old.path, &DiskFile::path) || is_present(old))
        copy_of(old).remove();
    begin_move();
    record_.save(receiving);
    std::vector<OpenDisk> disks;
    disks.reserve(record_.files.size());
    for (const DiskFile& file : record_.files)
      disks.push_back(is_present(file) ? open_to_read(file)
                                       : OpenDisk{file.path, copy_of(file).open(), true});
    wait_for_source(disks);
    record_.versions = versions_of(record_.files);
    record_.save(received);
  }

  void wait_for_source(const std::vector<OpenDisk>& disks) {
    const auto tls = tls_of(Side::target);
    const auto [listener, port] = listen_on(link().address);
    report_.port = port;
    tell(report_);
    run_confined(
        [&](Counters& counters) {
          const auto next = [&] { return TlsStream::accept(listener, *tls, link().peer_name); };
          Connections connections{next(), next()};
          receive_disks(order_.move, disks, connections, counters);
        },
        std::bind_front(&Steps::watch, this));
  }

  bool is_present(const DiskFile& file) const {
    return std::ranges::contains(record_.present, file.path);
  }

  // A rename is atomic. So a file with the real name is ours if and only if its copy is gone.
  void publish() {
    for (const auto& [file, version] : std::views::zip(record_.files, record_.versions)) {
      if (is_present(file) && version_of(file.path) != version)
        throw std::runtime_error{file.path + " has changed since it was compared"};
      if (!is_present(file) && record_.state == received && !copy_of(file).exists())
        throw std::runtime_error{"somebody has deleted the copy of " + file.path};
    }
    record_.save(incoming);
    for (const DiskFile& file : record_.files)
      if (!is_present(file) && copy_of(file).exists()) copy_of(file).publish();
    record_.is_published = true;
    record_.save();
    refresh_storage_pools();
  }

  // The guest waits for this, so it does not ask LVM. The source forgets the definition next.
  void accept() {
    if (!record_.is_published) refuse("not all disks have their real names");
    const LocalDomain domain{settings_.libvirt, order_.vm};
    if (!domain.is_defined()) throw std::runtime_error{"the VM is not defined on this host"};
    if (order_.is_live && !domain.is_active())
      throw std::runtime_error{"the VM's QEMU has ended, so the disks may lack its last writes"};
    LocalDomain::make_definitions_durable();
    for (const DiskFile& file : record_.files)
      make_durable(file.path);
    record_.accepted = order_.move;
    const std::vector<DiskFile> files = record_.files;
    settle(owned);
    for (const DiskFile& file : files)
      tidy_hidden_folder(order_.vm, file);
  }

  // A guest that runs may have confirmed writes. A base image keeps its real name, because another
  // VM may use it by now.
  void withdraw() {
    if (record_.state == incoming) {
      LocalDomain domain{settings_.libvirt, order_.vm};
      if (domain.is_running()) throw std::runtime_error{"somebody has let the VM run on this host"};
      if (domain.has_job()) throw std::runtime_error{"the VM still migrates to this host"};
      check_mounts();
      record_.is_published = false;
      record_.save();
      domain.remove();
      hide_own_files();
    }
    keep_as_copy();
  }

  // ---- On the source.

  // An old copy beside the real disks is left from a move that nemuri has not made.
  void begin_freeze() {
    check_paths(settings_, order_.files);
    if (record_.move != order_.move) {
      for (const DiskFile& old : record_.files)
        copy_of(old).remove();
      settle(owned);
      for (const DiskFile& file : order_.files)
        if (file.is_own && copy_of(file).exists())
          refuse("{} has a copy that the host has no record of", file.path);
      begin_move();
    }
    freeze(settings_, record_);
  }

  static OpenDisk open_to_read(const DiskFile& file) {
    return {file.path, open_file(std::filesystem::canonical(file.path), O_RDONLY)};
  }

  void send() {
    std::vector<OpenDisk> disks;
    std::ranges::transform(record_.files, std::back_inserter(disks), open_to_read);
    const auto tls = tls_of(Side::source);
    reactor::Fd first = connect_to(link().address, link().port);
    reactor::Fd second = connect_to(link().address, link().port);
    run_confined(
        [&](Counters& counters) {
          Connections connections{{std::move(first), *tls, Side::source, link().peer_name},
                                  {std::move(second), *tls, Side::source, link().peer_name}};
          send_disks(order_.move, disks, connections, link().bandwidth_mib_s << 20, counters);
        },
        [&](const auto& progress) {
          check_frozen(record_);
          watch(progress);
        });
  }

  void release_vm() {
    release(settings_, record_);
    for (const drivers::xml::DiskOverlay& overlay : record_.overlays)
      report_.mirrored.push_back(overlay.disk);
  }

  // A libvirtd that dies at the end of a migration keeps the definition.
  void retire() {
    LocalDomain domain{settings_.libvirt, order_.vm};
    if (domain.is_active()) throw std::runtime_error{"the VM still has a QEMU on this host"};
    if (record_.state == released) check_mounts();
    record_.save(retiring);
    domain.remove();
    hide_own_files();
    delete_overlays(record_);
    keep_as_copy();
  }

  void end_freeze() {
    LocalDomain domain{settings_.libvirt, order_.vm};
    if (domain.has_job()) throw std::runtime_error{"libvirt still has a job on the VM"};
    if (!actors::agent::may_thaw(record_, order_, domain.is_active()))
      throw std::runtime_error{"the VM has left, and its target may still accept the disks"};
    thaw(domain, record_);
    delete_overlays(record_);
    settle(owned);
  }

  // ---- On both.

  // After a boot, a file system may come late. Its disks would then keep their real names.
  void check_mounts() const {
    for (const DiskFile& file : record_.files)
      if (file.is_own && !file.volume && !is_taken(hidden_folder(order_.vm, file)))
        throw std::runtime_error{"the file system of " + file.path + " seems not to be mounted"};
  }

  void hide_own_files() const {
    for (const DiskFile& file : record_.files)
      if (file.is_own && !copy_of(file).exists() && has_real_name(file)) copy_of(file).hide();
    refresh_storage_pools();
  }

  void refresh_storage_pools() const {
    LocalDomain{settings_.libvirt, order_.vm}.refresh_pools_with(
        record_.files | std::views::transform(&DiskFile::path) | std::ranges::to<std::vector>());
  }

  void keep_as_copy() {
    std::vector<DiskFile> copies = record_.files;
    std::erase_if(copies, [&](const DiskFile& file) { return !copy_of(file).exists(); });
    settle(copy, std::move(copies));
  }

  void remove() {
    for (const DiskFile& file : record_.files) {
      copy_of(file).remove();
      tidy_hidden_folder(order_.vm, file);
    }
    settle(owned);
  }

  const agent::AgentSettings& settings_;
  const DiskOrder& order_;
  LockedRecord record_;
  DiskReport report_;
};

DiskReport follow_order(const agent::AgentSettings& settings, const std::string& line) try {
  DiskOrder order;
  if (!actors::from_stored_text(line, order) || order.vm == actors::VmId{})
    refuse("the order does not parse");
  DiskReport out = Steps{settings, order}.run();
  out.outcome = DiskOutcome::done;
  return out;
} catch (const NoSpace& error) {
  return {DiskOutcome::lacks_space, error.what()};
} catch (const Refusal& error) {
  return {DiskOutcome::refused, error.what()};
} catch (const std::exception& error) {
  return {DiskOutcome::failed, error.what()};
}

}  // namespace

int run_copier(const agent::AgentSettings& settings) {
  std::signal(SIGPIPE, SIG_IGN);
  std::string line;
  std::getline(std::cin, line);
  const DiskReport last = follow_order(settings, line);
  tell(last);
  return last.outcome == DiskOutcome::done ? 0 : 1;
}

}  // namespace tools::copier
