#include "drivers/pki/pki.h"

#include <openssl/rsa.h>
#include <openssl/x509v3.h>

#include <array>
#include <memory>

#include "drivers/pki/certificate.h"
#include "drivers/pki/owned.h"
#include "reactor/invariant.h"

namespace drivers::pki {

namespace {

const unsigned char* bytes_of(const std::string& text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

Owned<BIO> reader_of(const std::string& text) {
  return Owned<BIO>{BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))};
}

// The empty password keeps OpenSSL from asking for one on the terminal.
template <class T>
Owned<T> parse(T* (*read)(BIO*, T**, pem_password_cb*, void*), const std::string& pem) {
  char password = 0;
  return Owned<T>{read(reader_of(pem).get(), nullptr, nullptr, &password)};
}

std::string content_of(BIO* text) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(text, &data);
  return {data, static_cast<std::size_t>(size)};
}

std::string printed(const auto& write) {
  const Owned<BIO> text{BIO_new(BIO_s_mem())};
  INVARIANT(write(text.get()) == 1);
  return content_of(text.get());
}

// All certificates of one key have the same number, so that nobody has to list them.
Owned<ASN1_INTEGER> serial_of(EVP_PKEY* key) {
  const std::string text = printed([&](BIO* to) { return PEM_write_bio_PUBKEY(to, key); });
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  INVARIANT(EVP_Digest(text.data(), text.size(), digest.data(), nullptr, EVP_sha256(), nullptr) ==
            1);
  Owned<ASN1_INTEGER> out{ASN1_INTEGER_new()};
  digest[0] = 1;  // positive, and without a leading zero
  ASN1_STRING_set(out.get(), digest.data(), 20);
  return out;
}

Owned<X509> unsigned_certificate(EVP_PKEY* key, const std::string& name, int days) {
  Owned<X509> out{X509_new()};
  X509_set_version(out.get(), X509_VERSION_3);
  X509_set_serialNumber(out.get(), serial_of(key).get());
  X509_time_adj_ex(X509_getm_notBefore(out.get()), -1, 0, nullptr);
  X509_time_adj_ex(X509_getm_notAfter(out.get()), days, 0, nullptr);
  X509_set_pubkey(out.get(), key);
  X509_NAME_add_entry_by_txt(X509_get_subject_name(out.get()), "CN", MBSTRING_ASC, bytes_of(name),
                             -1, -1, 0);
  return out;
}

using Extensions = std::vector<std::pair<int, std::string>>;

std::optional<std::string> sign(X509* certificate, X509* issuer, EVP_PKEY* key,
                                const Extensions& extensions) {
  X509_set_issuer_name(certificate, X509_get_subject_name(issuer));
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  for (const auto& [id, value] : extensions) {
    const Owned<X509_EXTENSION> one{X509V3_EXT_conf_nid(nullptr, &context, id, value.c_str())};
    if (!one || X509_add_ext(certificate, one.get(), -1) != 1) return std::nullopt;
  }
  if (X509_sign(certificate, key, EVP_sha256()) <= 0) return std::nullopt;
  return printed([&](BIO* to) { return PEM_write_bio_X509(to, certificate); });
}

std::string private_pem(const Owned<EVP_PKEY>& key) {
  INVARIANT(key);
  return printed([&](BIO* to) {
    return PEM_write_bio_PrivateKey(to, key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

std::string alternative_names(const std::vector<std::string>& addresses) {
  std::string out;
  for (const std::string& address : addresses) {
    const bool is_ip = Owned<ASN1_OCTET_STRING>{a2i_IPADDRESS(address.c_str())} != nullptr;
    out.append(out.empty() ? "" : ",").append(is_ip ? "IP:" : "DNS:").append(address);
  }
  return out;
}

}  // namespace

std::string new_key() {
  return private_pem(Owned<EVP_PKEY>{EVP_EC_gen("P-256")});
}

std::string new_rsa_key() {
  constexpr unsigned kBits = 3'072;
  return private_pem(Owned<EVP_PKEY>{EVP_RSA_gen(kBits)});
}

bool is_private_key(const std::string& pem) {
  return parse(PEM_read_bio_PrivateKey, pem) != nullptr;
}

std::optional<std::string> public_key_in(const std::string& pem) {
  Owned<EVP_PKEY> key = parse(PEM_read_bio_PrivateKey, pem);
  if (!key) key = parse(PEM_read_bio_PUBKEY, pem);
  if (const auto certificate = parse(PEM_read_bio_X509, pem); !key && certificate)
    key.reset(X509_get_pubkey(certificate.get()));
  if (!key) return std::nullopt;
  return printed([&](BIO* to) { return PEM_write_bio_PUBKEY(to, key.get()); });
}

std::string self_signed(const std::string& key, const std::string& name) {
  const auto own = parse(PEM_read_bio_PrivateKey, key);
  INVARIANT(own);
  const auto certificate = unsigned_certificate(own.get(), name, kForEverDays);
  return sign(certificate.get(), certificate.get(), own.get(),
              {{NID_basic_constraints, "critical,CA:TRUE"},
               {NID_key_usage, "critical,keyCertSign,cRLSign,digitalSignature"},
               {NID_subject_key_identifier, "hash"}})
      .value();
}

std::optional<std::string> Authority::issue(const Subject& subject, int days) const {
  const auto own_key = parse(PEM_read_bio_PrivateKey, key);
  const auto issuer = parse(PEM_read_bio_X509, certificate);
  const auto their_key = parse(PEM_read_bio_PUBKEY, subject.public_key);
  const auto owner = parse(PEM_read_bio_PUBKEY,
                           subject.owner_key.empty() ? subject.public_key : subject.owner_key);
  if (!own_key || !issuer || !their_key || !owner) return std::nullopt;
  Extensions extensions{{NID_basic_constraints,
                         subject.is_issuer ? "critical,CA:TRUE,pathlen:0" : "critical,CA:FALSE"},
                        {NID_ext_key_usage, "serverAuth,clientAuth"},
                        {NID_subject_key_identifier, "hash"},
                        {NID_authority_key_identifier, "keyid"}};
  if (!subject.addresses.empty())
    extensions.emplace_back(NID_subject_alt_name, alternative_names(subject.addresses));
  if (!subject.key_usage.empty()) extensions.emplace_back(NID_key_usage, subject.key_usage);
  const auto made = unsigned_certificate(their_key.get(), subject.name, days);
  X509_set_serialNumber(made.get(), serial_of(owner.get()).get());
  return sign(made.get(), issuer.get(), own_key.get(), extensions);
}

std::optional<std::string> Authority::revoke(const std::vector<std::string>& public_keys) const {
  const auto own_key = parse(PEM_read_bio_PrivateKey, key);
  const auto issuer = parse(PEM_read_bio_X509, certificate);
  if (!own_key || !issuer) return std::nullopt;
  const Owned<X509_CRL> list{X509_CRL_new()};
  ASN1_TIME* since = X509_getm_notBefore(issuer.get());
  X509_CRL_set_version(list.get(), X509_CRL_VERSION_2);
  X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(issuer.get()));
  X509_CRL_set1_lastUpdate(list.get(), since);
  X509_CRL_set1_nextUpdate(list.get(), X509_get0_notAfter(issuer.get()));
  for (const std::string& text : public_keys) {
    const auto revoked = parse(PEM_read_bio_PUBKEY, text);
    if (!revoked) continue;
    X509_REVOKED* entry = X509_REVOKED_new();  // the list owns it
    X509_REVOKED_set_serialNumber(entry, serial_of(revoked.get()).get());
    X509_REVOKED_set_revocationDate(entry, since);
    X509_CRL_add0_revoked(list.get(), entry);
  }
  if (X509_CRL_sign(list.get(), own_key.get(), EVP_sha256()) <= 0) return std::nullopt;
  return printed([&](BIO* to) { return PEM_write_bio_X509_CRL(to, list.get()); });
}

std::string dh_parameters() {
  const Owned<EVP_PKEY_CTX> context{EVP_PKEY_CTX_new_from_name(nullptr, "DH", nullptr)};
  EVP_PKEY* made = nullptr;
  INVARIANT(EVP_PKEY_paramgen_init(context.get()) == 1 &&
            EVP_PKEY_CTX_set_group_name(context.get(), "ffdhe2048") == 1 &&
            EVP_PKEY_paramgen(context.get(), &made) == 1);
  const Owned<EVP_PKEY> group{made};
  return printed([&](BIO* to) { return PEM_write_bio_Parameters(to, group.get()); });
}

std::string signature_of(const std::string& text, const std::string& key) {
  const auto own = parse(PEM_read_bio_PrivateKey, key);
  const Owned<EVP_MD_CTX> context{EVP_MD_CTX_new()};
  INVARIANT(EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, own.get()) == 1);
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(own.get()));
  std::vector<unsigned char> signature(size);
  INVARIANT(EVP_DigestSign(context.get(), signature.data(), &size, bytes_of(text), text.size()) ==
            1);
  return to_hex(signature.data(), size);
}

bool is_signed_by(const std::string& text, const std::string& signature,
                  const std::string& public_key) {
  const auto key = parse(PEM_read_bio_PUBKEY, public_key);
  const Owned<EVP_MD_CTX> context{EVP_MD_CTX_new()};
  std::vector<unsigned char> bytes(signature.size());
  std::size_t size = 0;
  return key &&
         OPENSSL_hexstr2buf_ex(bytes.data(), bytes.size(), &size, signature.c_str(), 0) == 1 &&
         EVP_DigestVerifyInit(context.get(), nullptr, EVP_sha256(), nullptr, key.get()) == 1 &&
         EVP_DigestVerify(context.get(), bytes.data(), size, bytes_of(text), text.size()) == 1;
}

// CMS takes a key only inside a certificate, but does not verify that.
std::optional<std::string> seal(const std::string& text, const std::string& public_key) {
  const auto key = parse(PEM_read_bio_PUBKEY, public_key);
  if (!key) return std::nullopt;
  const auto recipient = unsigned_certificate(key.get(), "recipient", 1);
  const Owned<CMS_ContentInfo> message{CMS_AuthEnvelopedData_create(EVP_aes_256_gcm())};
  if (CMS_add1_recipient_cert(message.get(), recipient.get(), 0) == nullptr ||
      CMS_set_detached(message.get(), 0) != 1 ||
      CMS_final(message.get(), reader_of(text).get(), nullptr, CMS_BINARY) != 1)
    return std::nullopt;
  return printed([&](BIO* to) { return PEM_write_bio_CMS(to, message.get()); });
}

std::optional<std::string> unseal(const std::string& sealed, const std::string& key) {
  const auto message = parse(PEM_read_bio_CMS, sealed);
  const auto own = parse(PEM_read_bio_PrivateKey, key);
  const Owned<BIO> text{BIO_new(BIO_s_mem())};
  if (!message || !own ||
      CMS_decrypt(message.get(), own.get(), nullptr, nullptr, text.get(), CMS_BINARY) != 1)
    return std::nullopt;
  return content_of(text.get());
}

std::optional<int> days_left(const std::string& certificate) {
  const auto parsed = parse(PEM_read_bio_X509, certificate);
  int days = 0, seconds = 0;
  if (!parsed || ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(parsed.get())) != 1)
    return std::nullopt;
  return seconds < 0 ? days - 1 : days;
}

}  // namespace drivers::pki
