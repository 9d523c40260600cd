#include "drivers/web/http_server.h"

#include <microhttpd.h>
#include <netdb.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "reactor/resolver.h"

namespace drivers::web {

using namespace std::string_view_literals;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

constexpr unsigned kIdleSeconds = 10;  // a connection that neither asks nor reads is closed
// The listen backlog. It is short: a dead connection in it later takes a slot for kIdleSeconds.
constexpr unsigned kMaxWaiting = 64;
constexpr MHD_UNSIGNED_LONG_LONG kMaxWaitMs = 1'000;

// The pages contain all their scripts, styles and images. The policy ends with the servers to which
// they may connect.
constexpr const char* kPolicy =
    "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; img-src data:; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; connect-src 'self'";

using Address = std::unique_ptr<addrinfo, void (*)(addrinfo*)>;

Address look_up(const std::string& listen) {
  const std::size_t colon = listen.rfind(':');
  std::string host = listen.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  addrinfo hints{}, *found = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  if (getaddrinfo(host.c_str(), listen.c_str() + colon + 1, &hints, &found) != 0) found = nullptr;
  return {found, freeaddrinfo};
}

std::string machine_name() {
  std::array<char, 256> name{};
  return gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

}  // namespace

bool names_this_machine(std::string_view host, std::string_view machine) {
  const std::size_t colon = host.rfind(':');
  const bool has_port = colon != host.npos && host.find(']', colon) == host.npos;
  std::string name{has_port ? host.substr(0, colon) : host};
  if (name.starts_with('[') && name.ends_with(']')) name = name.substr(1, name.size() - 2);
  if (reactor::is_address(name)) return true;
  const auto is = [&](std::string_view text) {
    return !text.empty() && name.size() == text.size() &&
           strncasecmp(name.data(), text.data(), text.size()) == 0;
  };
  // The host name without its domain is safe, too: a public DNS name always has a dot.
  return is("localhost") || is(machine) || is(machine.substr(0, machine.find('.')));
}

struct HttpServer::Calls {
  // libmicrohttpd calls this several times for a request, first with only the headers. Methods
  // other than GET and HEAD are refused at once. The body of a GET or HEAD is discarded.
  static MHD_Result answer(void* server, MHD_Connection* connection, const char* path,
                           const char* method, const char*, const char*, size_t* size,
                           void** state) {
    static int seen;
    const bool reads = method == "GET"sv || method == "HEAD"sv;
    auto& self = *static_cast<HttpServer*>(server);
    if (!reads)
      return static_cast<MHD_Result>(
          self.send(connection, Page::refusal(Status::not_allowed, "this page can only be read")));
    if (!std::exchange(*state, &seen)) return MHD_YES;
    if (std::exchange(*size, 0) != 0) return MHD_YES;
    return static_cast<MHD_Result>(self.serve(connection, path));
  }
};

HttpServer::HttpServer(reactor::Loop& loop, const std::vector<std::string>& other_servers,
                       Answer answer)
    : loop_(loop), policy_(kPolicy), answer_(std::move(answer)), timer_(loop, [this] { run(); }) {
  for (const std::string& server : other_servers)
    policy_ += ' ' + server;
}

// Resumes all connections first, because libmicrohttpd cannot stop while one is suspended.
HttpServer::~HttpServer() {
  poll_.reset();
  if (!daemon_) return;
  for (MHD_Connection* connection : suspended_)
    MHD_resume_connection(connection);
  MHD_stop_daemon(daemon_);
}

Result<std::string> HttpServer::open(const std::string& listen) {
  const Address address = look_up(listen);
  if (!address) return Error{Errc::refused, "web.listen: no address " + listen};
  const unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ITC |
                         (address->ai_family == AF_INET6 ? static_cast<unsigned>(MHD_USE_IPv6)
                                                         : static_cast<unsigned>(MHD_NO_FLAG));
  daemon_ = MHD_start_daemon(flags, 0, nullptr, nullptr, &Calls::answer, this, MHD_OPTION_SOCK_ADDR,
                             address->ai_addr, MHD_OPTION_CONNECTION_LIMIT, kMaxClients,
                             MHD_OPTION_PER_IP_CONNECTION_LIMIT, kMaxOfOneAddress,
                             MHD_OPTION_CONNECTION_TIMEOUT, kIdleSeconds,
                             MHD_OPTION_LISTEN_BACKLOG_SIZE, kMaxWaiting, MHD_OPTION_END);
  if (!daemon_)
    return Error{Errc::refused, "web.listen: cannot listen on " + listen +
                                    "; is it in use, or no address of this machine?"};
  auto poll = std::make_unique<uv_poll_t>();
  const int descriptor = MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
  uv_poll_init(loop_.uv(), poll.get(), descriptor);
  poll_.reset(poll.release());
  poll_->data = this;
  run_soon({});
  const auto port = MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_BIND_PORT)->port;
  return listen.substr(0, listen.rfind(':') + 1) + std::to_string(port);
}

void HttpServer::watch() {
  uv_poll_start(poll_.get(), UV_READABLE, [](uv_poll_t* handle, int, int) {
    if (handle->data) static_cast<HttpServer*>(handle->data)->run();
  });
}

// At its connection limit, libmicrohttpd stops accepting. After a connection ends, it accepts again
// only in its next run. No event may come to cause that run, so we also run it each second.
void HttpServer::run() {
  if (const reactor::Duration pause = budget_.pause(); pause > reactor::Duration{}) {
    uv_poll_stop(poll_.get());
    return run_soon(pause);
  }
  watch();
  budget_.charge([this] {
    MHD_run(daemon_);
    MHD_run(daemon_);
  });
  MHD_UNSIGNED_LONG_LONG wait_ms = kMaxWaitMs;
  MHD_get_timeout(daemon_, &wait_ms);
  run_soon(reactor::Duration{static_cast<std::int64_t>(std::min(wait_ms, kMaxWaitMs))});
}

// Waits at least 1 ms. With 0 ms, libuv would run this timer again and again, and nothing else.
void HttpServer::run_soon(reactor::Duration delay) {
  timer_.start(std::max(delay, reactor::Duration{1}));
}

int HttpServer::serve(MHD_Connection* connection, const std::string& path) {
  const char* host = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Host");
  if (!names_this_machine(host ? host : "", machine_name()))
    return send(connection,
                Page::refusal(Status::forbidden,
                              "open this page by the IP address or the host name of the machine"));
  const Page page = answer_(path);
  if (page.status != Status::later) return send(connection, page);
  suspended_.insert(connection);
  MHD_suspend_connection(connection);
  return MHD_YES;
}

void HttpServer::ask_again() {
  for (MHD_Connection* connection : std::exchange(suspended_, {}))
    MHD_resume_connection(connection);
  run_soon({});
}

int HttpServer::send(MHD_Connection* connection, const Page& page) const {
  MHD_Response* response = MHD_create_response_from_buffer(
      page.text.size(), const_cast<char*>(page.text.data()), MHD_RESPMEM_MUST_COPY);
  MHD_add_response_header(response, "Content-Type", page.type.c_str());
  MHD_add_response_header(response, "Content-Security-Policy", policy_.c_str());
  MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
  if (!page.is_public)
    MHD_add_response_header(response, "Cross-Origin-Resource-Policy", "same-origin");
  MHD_add_response_header(response, "Cache-Control", "no-store");
  const int queued = MHD_queue_response(connection, static_cast<unsigned>(page.status), response);
  MHD_destroy_response(response);
  return queued;
}

}  // namespace drivers::web
