// Connects drivers with a listener that is created after them and destroyed before them.
#pragma once

#include "actors/ports/hypervisor.h"
#include "actors/ports/store.h"

namespace actors::ports {

class Relay final : public HypervisorListener, public StoreListener {
 public:
  /// With a null listener, events are dropped.
  void set(HypervisorListener* hypervisor, StoreListener* store) {
    hypervisor_ = hypervisor;
    store_ = store;
  }

  void connected(const HostId& host, HostDomains status) override {
    if (hypervisor_) hypervisor_->connected(host, std::move(status));
  }
  void disconnected(const HostId& host, std::string why) override {
    if (hypervisor_) hypervisor_->disconnected(host, std::move(why));
  }
  void domain_event(EventReport domain_event) override {
    if (hypervisor_) hypervisor_->domain_event(std::move(domain_event));
  }
  void stats(MigrationStats stats) override {
    if (hypervisor_) hypervisor_->stats(std::move(stats));
  }
  void stats(StatsBatch&& batch) override {
    if (store_) store_->stats(std::move(batch));
  }
  void reply(Reply reply) override {
    if (store_) store_->reply(std::move(reply));
  }
  void deleted(HostId host, std::string why) override {
    if (store_) store_->deleted(std::move(host), std::move(why));
  }
  void leading(Leadership lead) override {
    if (store_) store_->leading(std::move(lead));
  }
  void not_leading(std::string why) override {
    if (store_) store_->not_leading(std::move(why));
  }

 private:
  HypervisorListener* hypervisor_ = nullptr;
  StoreListener* store_ = nullptr;
};

}  // namespace actors::ports
