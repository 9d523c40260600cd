#include "tools/agent/shared_connection.h"

#include <libvirt/virterror.h>

#include <algorithm>

namespace tools::agent {

reactor::Result<SharedConnection::Reference> SharedConnection::get() {
  const std::scoped_lock lock{mutex_};
  if (!connection_) {
    auto opened = open();
    if (!opened.ok()) return opened;
    connection_ = std::move(opened).value();
  }
  virConnectRef(connection_.get());
  return Reference{connection_.get(), virConnectClose};
}

reactor::Result<SharedConnection::Reference> SharedConnection::open() {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_try_)
    return reactor::Error{reactor::Errc::unreachable, "libvirt at " + uri_ + " is down"};
  Reference connection{virConnectOpen(uri_.c_str()), virConnectClose};
  if (!connection) {
    next_try_ = now + pause_;
    pause_ = std::min(pause_ * 2, kMaxPause);
    return reactor::Error{reactor::Errc::unreachable,
                          "connecting to libvirt at " + uri_ + ": " + virGetLastErrorMessage()};
  }
  pause_ = kFirstPause;
  return connection;
}

void SharedConnection::retire(virConnectPtr used) {
  const std::scoped_lock lock{mutex_};
  if (connection_.get() == used) connection_.reset();
}

reactor::Error SharedConnection::failed(const std::string& tried) {
  reactor::Error error{reactor::Errc::unreachable,
                       tried + " of libvirt at " + uri_ + ": " + virGetLastErrorMessage()};
  const std::scoped_lock lock{mutex_};
  if (connection_ && virConnectIsAlive(connection_.get()) != 1) connection_.reset();
  return error;
}

}  // namespace tools::agent
