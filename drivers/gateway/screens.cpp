#include "drivers/gateway/screens.h"

#include <fcntl.h>

#include "drivers/os/log.h"

namespace drivers::gateway {

namespace {

constexpr std::size_t kMaxOffers = 8'192, kMaxRelays = 1'024;
constexpr reactor::Duration kRemoveEvery{10'000}, kLastBytesLeave{10'000};

}  // namespace

Screens::Screens(reactor::Loop& loop, const actors::ports::Broker& broker, std::string pki_path)
    : loop_(loop), broker_(broker), pki_path_(std::move(pki_path)), disk_(loop, 1, kMaxOffers) {}

Screens::~Screens() {
  for (const auto& [id, offer] : offers_)
    if (offer.listener) os::remove_socket(offer.listener->socket(), path_of(id));
}

reactor::Result<reactor::Unit> Screens::open(std::string folder, std::string group) {
  if (auto made = os::make_socket_folder(folder, group); !made.ok()) return made;
  folder_ = std::move(folder);
  group_ = std::move(group);
  return reactor::Unit{};
}

std::string Screens::path_of(const ScreenId& id) const {
  return fmt::format("{}/{}.{}", folder_, id.vm.text(), id.index);
}

reactor::Task<std::string> Screens::offer(ScreenId id) {
  if (!folder_.empty() && !offers_.contains(id) && offers_.size() < kMaxOffers) make_socket(id);
  while (offers_.contains(id) && !offers_.at(id).is_done)
    co_await reactor::kNextPoll;
  const bool listens = offers_.contains(id) && offers_.at(id).listener.has_value();
  co_return listens ? path_of(id) : std::string{};
}

void Screens::make_socket(const ScreenId& id) {
  const auto bind = [path = path_of(id), group = group_] { return os::bind_socket(path, group); };
  const auto done = [this, id](const reactor::Result<os::BoundSocket>& bound) {
    Offer& offer = offers_.at(id);
    offer.is_done = true;
    if (!bound.ok()) return log::warn("a VM's screen cannot be shown: {}", bound.error().detail);
    offer.listener.emplace(loop_, bound.value(), [this, id](int fd) { add_viewer(id, fd); });
  };
  if (disk_.submit(bind, done)) offers_.try_emplace(id);
}

void Screens::add_viewer(const ScreenId& id, int fd) {
  if (relays_.size() < kMaxRelays) return void(relays_.emplace_back(*this, id, fd));
  close(fd);
  log::warn("the screens have {} connections, and take no more", kMaxRelays);
}

void Screens::poll() {
  relays_.remove_if([](Relay& relay) { return relay.poll(); });
  if (loop_.now() < remove_at_) return;
  remove_at_ = loop_.now() + kRemoveEvery;
  remove_unused_sockets();
}

void Screens::remove_unused_sockets() {
  std::erase_if(offers_, [this](const auto& entry) {
    const auto& [id, offer] = entry;
    const auto vm = broker_.find(id.vm);
    if (!offer.listener) return offer.is_done;  // so a socket that has failed is tried again
    if (vm && vm->active) return false;
    const auto remove = [socket = offer.listener->socket(), path = path_of(id)] {
      os::remove_socket(socket, path);
      return reactor::Unit{};
    };
    return disk_.submit(remove, [](reactor::Unit) {});
  });
}

void Screens::Relay::connect(End& from, End& to, const reactor::Fd& fd) {
  const auto pass_on = [&to](std::string_view bytes) {
    if (to) to->write(std::string{bytes});
  };
  from.emplace(net::ChannelEvents{pass_on, [&from](const auto&) { from.reset(); }});
  from->accept(screens_.loop_, fcntl(fd.get(), F_DUPFD_CLOEXEC, 0));
}

// An end is not read while the other end is behind. The last bytes of a screen may say why it
// refuses the viewer. So they are still delivered.
reactor::Task<reactor::Unit> Screens::Relay::run() {
  reactor::Loop& loop = screens_.loop_;
  const auto screen = co_await connect_to_screen(loop, screens_.broker_, screens_.pki_path_, id_);
  if (!screen.ok()) {
    log::warn("a viewer of VM {} gets no screen: {}", id_.vm.text(), screen.error().detail);
    co_return reactor::Unit{};
  }
  connect(viewer_, screen_, accepted_);
  connect(screen_, viewer_, screen.value());
  while (viewer_ && screen_) {
    viewer_->set_reading(screen_->bytes_unsent() <= kMaxUnsentBytes);
    screen_->set_reading(viewer_->bytes_unsent() <= kMaxUnsentBytes);
    co_await reactor::kNextPoll;
  }
  const End& left = viewer_ ? viewer_ : screen_;
  for (const auto end = loop.now() + kLastBytesLeave;
       left && left->is_writing() && loop.now() < end;)
    co_await reactor::kNextPoll;
  co_return reactor::Unit{};
}

}  // namespace drivers::gateway
