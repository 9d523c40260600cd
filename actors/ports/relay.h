// Connects drivers with a listener that is created after them and destroyed before them.
#pragma once

#include "actors/ports/hypervisor.h"
#include "actors/ports/stream.h"

namespace actors::ports {

class Relay final : public HypervisorListener, public StreamListener {
 public:
  /// With a null listener, events are dropped.
  void set(HypervisorListener* hypervisor, StreamListener* stream) {
    hypervisor_ = hypervisor;
    stream_ = stream;
  }

  void linked(const HostId& host, HostLook look) override {
    if (hypervisor_) hypervisor_->linked(host, std::move(look));
  }
  void unlinked(const HostId& host, std::string why) override {
    if (hypervisor_) hypervisor_->unlinked(host, std::move(why));
  }
  void news(DomainNews news) override {
    if (hypervisor_) hypervisor_->news(std::move(news));
  }
  void stats(MigrationStats stats) override {
    if (hypervisor_) hypervisor_->stats(std::move(stats));
  }
  void stats(StatsBatch batch) override {
    if (stream_) stream_->stats(std::move(batch));
  }
  void reply(Reply reply) override {
    if (stream_) stream_->reply(std::move(reply));
  }
  void deleted(HostId host, std::string why) override {
    if (stream_) stream_->deleted(std::move(host), std::move(why));
  }
  void leading(Leadership lead) override {
    if (stream_) stream_->leading(std::move(lead));
  }
  void blind(std::string why) override {
    if (stream_) stream_->blind(std::move(why));
  }

 private:
  HypervisorListener* hypervisor_ = nullptr;
  StreamListener* stream_ = nullptr;
};

}  // namespace actors::ports
