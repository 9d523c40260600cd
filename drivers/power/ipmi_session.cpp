#include "drivers/power/ipmi_session.h"

#include <fmt/format.h>
#include <netinet/in.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "reactor/invariant.h"

extern "C" {
#include <OpenIPMI/ipmi_addr.h>
#include <OpenIPMI/ipmi_auth.h>
#include <OpenIPMI/ipmi_conn.h>
#include <OpenIPMI/ipmi_err.h>
#include <OpenIPMI/ipmi_lan.h>
#include <OpenIPMI/ipmi_msgbits.h>
#include <OpenIPMI/ipmiif.h>
}

namespace drivers::power {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Unit;

struct Bytes {
  unsigned char netfn, command;
  std::vector<unsigned char> data;
};

Bytes bytes_of(IpmiRequest request) {
  constexpr unsigned char kPowerUp = 1, kDcmi = 0xdc, kGetPowerReading = 2, kOfTheSystem = 1;
  switch (request) {
    case IpmiRequest::power_up: return {IPMI_CHASSIS_NETFN, IPMI_CHASSIS_CONTROL_CMD, {kPowerUp}};
    case IpmiRequest::chassis_status: return {IPMI_CHASSIS_NETFN, IPMI_GET_CHASSIS_STATUS_CMD, {}};
    case IpmiRequest::acpi_power_state: return {IPMI_APP_NETFN, IPMI_GET_ACPI_POWER_STATE_CMD, {}};
    case IpmiRequest::power_reading:
      return {IPMI_GROUP_EXTENSION_NETFN, kGetPowerReading, {kDcmi, kOfTheSystem, 0, 0}};
  }
  INVARIANT(false);
}

ipmi_lanp_parm_t number(int id, int value) {
  return {id, value, nullptr, 0};
}

// The library takes pointers that are not const, but only reads them.
ipmi_lanp_parm_t text(int id, const std::string& value) {
  return {id, 0, const_cast<char*>(value.data()), static_cast<unsigned>(value.size())};
}

ipmi_lanp_parm_t one_of(int id, char** value) {
  return {id, 0, static_cast<void*>(value), 1};
}

int set_up(const IpmiTarget& target, os_handler_t* handler, ipmi_con_t** connection) {
  std::string port = std::to_string(target.port), address = target.address;
  char* addresses = address.data();
  char* ports = port.data();
  const int family = address.find(':') == std::string::npos ? AF_INET : AF_INET6;
  std::array parameters{
      one_of(IPMI_LANP_PARMID_ADDRS, &addresses),
      one_of(IPMI_LANP_PARMID_PORTS, &ports),
      number(IPMI_LANP_ADDRESS_FAMILY, family),
      number(IPMI_LANP_PARMID_AUTHTYPE, static_cast<int>(IPMI_AUTHTYPE_RMCP_PLUS)),
      number(IPMI_LANP_PARMID_PRIVILEGE, IPMI_PRIVILEGE_OPERATOR),
      number(IPMI_LANP_AUTHENTICATION_ALGORITHM, IPMI_LANP_AUTHENTICATION_ALGORITHM_RAKP_HMAC_SHA1),
      number(IPMI_LANP_INTEGRITY_ALGORITHM, IPMI_LANP_INTEGRITY_ALGORITHM_HMAC_SHA1_96),
      number(IPMI_LANP_CONFIDENTIALITY_ALGORITHM, IPMI_LANP_CONFIDENTIALITY_ALGORITHM_AES_CBC_128),
      text(IPMI_LANP_PARMID_USERNAME, target.user),
      text(IPMI_LANP_PARMID_PASSWORD, target.password)};
  return ipmi_lanp_setup_con(parameters.data(), parameters.size(), handler, nullptr, connection);
}

// Status codes of RMCP+, IPMI 2.0 table 13-15.
Error rmcpp_error(unsigned code) {
  switch (code) {
    case 0x01:
    case 0x0b: return {Errc::unreachable, "the BMC has no session free; it takes few at a time"};
    case 0x09:
    case 0x0a:
    case 0x0d:
      return {
          Errc::refused,
          "the BMC does not let this user in; it has to exist, with privilege OPERATOR or more"};
    case 0x0f: return {Errc::refused, "the BMC says that the password is wrong"};
    case 0x04:
    case 0x05:
    case 0x10:
    case 0x11: return {Errc::refused, "the BMC does not take cipher suite 3; try cipher_suite: 17"};
    default:
      return {Errc::refused,
              "the BMC refused the login, RMCP+ status " + fmt::format("{:#04x}", code)};
  }
}

}  // namespace

// The library reports a wrong password as EINVAL: it cannot verify the BMC's answer with it.
Error login_error(int error) {
  const auto bits = static_cast<unsigned>(error);
  const unsigned code = bits & 0xffU;
  if (IPMI_IS_RMCPP_ERR(bits)) return rmcpp_error(code);
  if (IPMI_IS_IPMI_ERR(bits) && code == IPMI_TIMEOUT_CC) return {Errc::unreachable, "no answer"};
  if (IPMI_IS_IPMI_ERR(bits))
    return {Errc::refused,
            "the BMC refused the login, completion code " + fmt::format("{:#04x}", code)};
  if (error == EINVAL) return {Errc::refused, "login failed; check user and password_file"};
  if (error == ENOENT) return {Errc::refused, "the BMC does not speak IPMI 2.0 (RMCP+)"};
  return {Errc::unreachable, std::string{"login failed: "} + std::strerror(error)};
}

/// Exists until the library makes no more calls, which may be later than the end of the session.
struct IpmiSession::Link {
  IpmiSession* owner = nullptr;  ///< null: the session has ended
  ipmi_con_t* connection = nullptr;
  int unanswered = 0;
  bool closed = false;

  void free_if_over() {
    if (closed && unanswered == 0) delete this;
  }
  static void on_change(ipmi_con_t*, int error, unsigned, int any_port_up, void* data) {
    auto* link = static_cast<Link*>(data);
    if (link->owner != nullptr) link->owner->changed(error, any_port_up != 0);
  }
  static int on_reply(ipmi_con_t* connection, ipmi_msgi_t* item);
  static void on_closed(ipmi_con_t*, void* data) {
    auto* link = static_cast<Link*>(data);
    link->closed = true;
    link->free_if_over();
  }
};

IpmiSession::IpmiSession(reactor::Loop& loop, IpmiLibrary& library)
    : library_(library), say_(loop, [this] {
        const auto said = std::exchange(said_, nullptr);
        said();  // may destroy this object
      }) {}

IpmiSession::~IpmiSession() {
  if (link_ == nullptr) return;
  link_->owner = nullptr;
  ipmi_con_t* connection = link_->connection;
  connection->remove_con_change_handler(connection, Link::on_change, link_);
  connection->close_connection_done(connection, Link::on_closed, link_);
}

void IpmiSession::open(const IpmiTarget& target, Opened opened) {
  INVARIANT(link_ == nullptr);
  opened_ = std::move(opened);
  ipmi_con_t* connection = nullptr;
  if (const int failed = set_up(target, library_.handler(), &connection); failed != 0)
    return changed(failed, false);
  link_ = new Link{this, connection};
  connection->add_con_change_handler(connection, Link::on_change, link_);
  if (const int failed = connection->start_con(connection); failed != 0) changed(failed, false);
}

// Reports only the first result of the login. Later ones come from the library's own retries.
void IpmiSession::changed(int error, bool up) {
  if (!opened_) return;
  const auto opened = std::exchange(opened_, nullptr);
  if (up)
    say([opened] { opened(Unit{}); });
  else
    say([opened, error] { opened(login_error(error)); });
}

void IpmiSession::ask(IpmiRequest request, Replied replied) {
  INVARIANT(link_ != nullptr && !replied_);
  replied_ = std::move(replied);
  Bytes bytes = bytes_of(request);
  ipmi_system_interface_addr_t to{IPMI_SYSTEM_INTERFACE_ADDR_TYPE, IPMI_BMC_CHANNEL, 0};
  ipmi_msg_t message{};
  message.netfn = bytes.netfn;
  message.cmd = bytes.command;
  message.data = bytes.data.data();
  message.data_len = static_cast<unsigned short>(bytes.data.size());
  ipmi_msgi_t* item = ipmi_alloc_msg_item();
  item->data1 = link_;
  ++link_->unanswered;
  ipmi_con_t* connection = link_->connection;
  const int failed = connection->send_command(connection, reinterpret_cast<ipmi_addr_t*>(&to),
                                              sizeof to, &message, Link::on_reply, item);
  if (failed == 0) return;
  --link_->unanswered;
  ipmi_free_msg_item(item);
  say([answer = std::exchange(replied_, nullptr), failed] {
    answer(Error{Errc::unreachable, std::string{"sending failed: "} + std::strerror(failed)});
  });
}

// The library calls this once for each request. `connection` is null if it was closed.
int IpmiSession::Link::on_reply(ipmi_con_t* connection, ipmi_msgi_t* item) {
  auto* link = static_cast<Link*>(item->data1);
  IpmiSession* owner = link->owner;
  --link->unanswered;
  link->free_if_over();
  if (owner == nullptr || connection == nullptr || item->msg.data_len < 1)
    return IPMI_MSG_ITEM_NOT_USED;
  const unsigned char* data = item->msg.data;
  IpmiReply reply{data[0], {data + 1, data + item->msg.data_len}};
  owner->say([answer = std::exchange(owner->replied_, nullptr), reply = std::move(reply)] {
    if (reply.code == IPMI_TIMEOUT_CC) return answer(Error{Errc::unreachable, "no answer"});
    answer(reply);
  });
  return IPMI_MSG_ITEM_NOT_USED;
}

// Runs `what` later, because it may close the connection, and the library does not allow that
// inside its own calls.
void IpmiSession::say(std::function<void()> what) {
  said_ = std::move(what);
  say_.start({});
}

}  // namespace drivers::power
