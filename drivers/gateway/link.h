// One client's connection to one host's libvirt. Each client has its own, so that libvirt's limits
// and its clean-up apply to that client alone. A link only collects messages; its users poll it.
#pragma once

#include <deque>
#include <map>

#include "drivers/gateway/rpc.h"
#include "drivers/net/channel.h"
#include "reactor/resolver.h"
#include "reactor/timer.h"

namespace drivers::gateway {

/// Above this, a side that does not read slows the other side down.
inline constexpr std::size_t kMaxUnsentBytes = 1 << 20;

class Link {
 public:
  /// `pki_path` is as in LibvirtSettings, and `flags` are those of the client's open call.
  Link(reactor::Loop& loop, HostId host, const reactor::Result<std::string>& uri,
       const std::string& pki_path, std::uint32_t flags);

  const HostId& host() const { return host_; }
  const std::string& address() const { return address_; }  ///< empty until it is known
  /// unreachable: no call has reached the host. Otherwise outcome_unknown.
  const std::optional<reactor::Error>& error() const { return error_; }
  void fail(const std::string& why);
  bool is_in_use() const { return !inboxes_.empty(); }
  bool is_congested() const { return channel_ && channel_->bytes_unsent() > kMaxUnsentBytes; }
  void set_reading(bool on);
  std::optional<Message> take_event() { return take(events_); }

 private:
  friend class Exchange;
  /// What has come for one call. libvirtd may send the first data of a stream before its reply. So
  /// the reply goes to the front, and nothing is taken before it.
  struct Inbox {
    std::deque<Message> messages;
    bool has_reply = false;

    bool is_ready() const { return has_reply && !messages.empty(); }
  };

  void connect(const std::string& uri, const std::string& pki_path);
  void connect(const net::Destination& server);
  void received(std::string_view bytes);
  void deliver(Message message);
  void send(Message message);
  std::optional<Message> take(std::deque<Message>& inbox);

  reactor::Loop& loop_;
  HostId host_;
  std::string address_;
  reactor::Resolver resolver_{loop_};
  reactor::Timer open_timeout_;
  std::optional<net::Channel> channel_;
  Framer framer_;
  Message open_call_;
  std::optional<std::string> held_{""};  ///< calls that wait for the open call; none: it is open
  bool expects_greeting_ = false, reading_ = true;
  std::uint32_t serials_ = 0;
  std::map<std::uint32_t, Inbox> inboxes_;
  std::deque<Message> events_;
  std::size_t unread_bytes_ = 0;
  std::optional<reactor::Error> error_;
};

/// One call on a link, with its reply and its stream. The link must outlive it.
class Exchange {
 public:
  Exchange(Link& link, Message call);
  ~Exchange();
  Exchange(Exchange&&) = delete;

  Link& link() const { return link_; }
  void send(Message message);
  /// True if take() has a message or an error.
  bool is_ready() const { return link_.error_ || link_.inboxes_.at(serial_).is_ready(); }
  /// Returns the reply first, and then the messages of the stream. Errors: that of the link, or
  /// outcome_unknown if nothing has come.
  reactor::Result<Message> take();

 private:
  Link& link_;
  std::uint32_t serial_;
};

}  // namespace drivers::gateway
