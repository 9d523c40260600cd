#include "tests/odd_libvirt.h"

#include <dlfcn.h>

#include <cstdlib>
#include <cstring>
#include <thread>

namespace tests {

namespace {

std::atomic<OddLibvirt*> current = nullptr;

drivers::Owned<virDomain> start(virConnectPtr connection, const std::string& name) {
  const std::string xml = "<domain type='test'><name>" + name +
                          "</name><memory>8192</memory><os><type>hvm</type></os></domain>";
  return {virDomainCreateXML(connection, xml.c_str(), 0), virDomainFree};
}

template <class Function>
Function* real(Function* /*replacement*/, const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

/// Null unless this is the VM with the faults.
OddLibvirt* faults_of(virDomainPtr domain) {
  OddLibvirt* libvirt = current;
  return libvirt != nullptr && drivers::id_of(domain) == libvirt->odd_id ? libvirt : nullptr;
}

void take_job_lock(virDomainPtr domain) {
  OddLibvirt* libvirt = current;
  if (libvirt == nullptr) return;
  if (faults_of(domain) == nullptr) {
    libvirt->last_connection = virDomainGetConnect(domain);
  } else if (libvirt->hangs) {
    libvirt->hung_connection = virDomainGetConnect(domain);
    ++libvirt->hanging_calls;
    libvirt->hangs.wait(true);
    --libvirt->hanging_calls;
  }
}

}  // namespace

OddLibvirt::OddLibvirt()
    : odd(start(connection.get(), "odd")), well(start(connection.get(), "well")) {
  current = this;
}

OddLibvirt::~OddLibvirt() {
  current = nullptr;
  end_hang();
  virDomainDestroy(odd.get());
  virDomainDestroy(well.get());
  if (client_without_networks != nullptr) virConnectClose(client_without_networks);
}

// libvirt has no public function that sets an error, so this changes a real one.
int OddLibvirt::fail(virErrorNumber code, virErrorDomain from) {
  virDomainFree(nullptr);
  virError* error = virGetLastError();
  error->code = code;
  error->domain = from;
  std::free(error->message);  // NOLINT(cppcoreguidelines-no-malloc): libvirt's malloc
  error->message = strdup("操作に失敗しました");
  return -1;
}

void OddLibvirt::end_hang() {
  hangs = false;
  hangs.notify_all();
  while (hanging_calls > 0)
    std::this_thread::yield();
}

// The reference keeps a new connection from getting the same address.
void OddLibvirt::restart_network_daemon() {
  virConnectRef(network_client);
  client_without_networks = network_client.load();
}

}  // namespace tests

// NOLINTBEGIN(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
using tests::faults_of;
using tests::OddLibvirt;
using tests::real;
using tests::take_job_lock;

int virConnectGetLibVersion(virConnectPtr connection, unsigned long* version) {
  const OddLibvirt* libvirt = tests::current;
  if (libvirt == nullptr) return real(virConnectGetLibVersion, __func__)(connection, version);
  *version = libvirt->version;
  return 0;
}

int virDomainGetControlInfo(virDomainPtr domain, virDomainControlInfoPtr info, unsigned flags) {
  const OddLibvirt* libvirt = faults_of(domain);
  if (libvirt == nullptr) return real(virDomainGetControlInfo, __func__)(domain, info, flags);
  *info = {.state = libvirt->control, .details = 0, .stateTime = 60'000};
  return 0;
}

int virDomainGetState(virDomainPtr domain, int* state, int* reason, unsigned flags) {
  const OddLibvirt* libvirt = faults_of(domain);
  if (libvirt == nullptr || libvirt->state == VIR_DOMAIN_NOSTATE)
    return real(virDomainGetState, __func__)(domain, state, reason, flags);
  *state = libvirt->state;
  if (reason != nullptr) *reason = libvirt->reason;
  return 0;
}

char* virDomainGetXMLDesc(virDomainPtr domain, unsigned flags) {
  const OddLibvirt* libvirt = tests::current;
  if (libvirt != nullptr && libvirt->version >= 11'000'000) take_job_lock(domain);
  return real(virDomainGetXMLDesc, __func__)(domain, flags);
}

int virDomainGetJobStats(virDomainPtr domain, int* type, virTypedParameterPtr* figures, int* count,
                         unsigned flags) {
  const OddLibvirt* libvirt = faults_of(domain);
  if (libvirt != nullptr && libvirt->is_incoming)
    return OddLibvirt::fail(VIR_ERR_OPERATION_UNSUPPORTED);
  take_job_lock(domain);
  return real(virDomainGetJobStats, __func__)(domain, type, figures, count, flags);
}

int virDomainGetJobInfo(virDomainPtr domain, virDomainJobInfoPtr info) {
  const OddLibvirt* libvirt = faults_of(domain);
  if (libvirt != nullptr && libvirt->is_incoming)
    return OddLibvirt::fail(VIR_ERR_OPERATION_UNSUPPORTED);
  take_job_lock(domain);
  return real(virDomainGetJobInfo, __func__)(domain, info);
}

int virDomainSuspend(virDomainPtr domain) {
  take_job_lock(domain);
  return real(virDomainSuspend, __func__)(domain);
}

// The test driver knows neither NOWAIT nor the groups of QEMU's figures.
int virDomainListGetStats(virDomainPtr* domains, unsigned groups, virDomainStatsRecordPtr** records,
                          unsigned flags) {
  const auto function = real(virDomainListGetStats, __func__);
  if (tests::current == nullptr) return function(domains, groups, records, flags);
  for (virDomainPtr* domain = domains; *domain != nullptr; ++domain)
    take_job_lock(*domain);
  return function(domains, VIR_DOMAIN_STATS_STATE, records, 0);
}

int virDomainMigrateToURI3(virDomainPtr domain, const char* uri, virTypedParameterPtr parameters,
                           unsigned count, unsigned flags) {
  const OddLibvirt* libvirt = faults_of(domain);
  if (libvirt != nullptr && libvirt->migrate) return libvirt->migrate();
  return real(virDomainMigrateToURI3, __func__)(domain, uri, parameters, count, flags);
}

virNetworkPtr virNetworkLookupByName(virConnectPtr connection, const char* name) {
  if (OddLibvirt* libvirt = tests::current) {
    libvirt->network_client = connection;
    if (connection == libvirt->client_without_networks) {
      ++libvirt->failed_network_calls;
      OddLibvirt::fail(VIR_ERR_INTERNAL_ERROR, VIR_FROM_RPC);
      return nullptr;
    }
  }
  return real(virNetworkLookupByName, __func__)(connection, name);
}
// NOLINTEND(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
