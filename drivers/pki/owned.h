// Frees the objects of OpenSSL.
#pragma once

// cms.h declares its PEM functions only after pem.h.
#include <openssl/pem.h>
//
#include <openssl/cms.h>
#include <openssl/x509.h>

#include <memory>

namespace drivers::pki {

struct Free {
  void operator()(BIO* bio) const { BIO_free(bio); }
  void operator()(CMS_ContentInfo* message) const { CMS_ContentInfo_free(message); }
  void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(EVP_PKEY_CTX* context) const { EVP_PKEY_CTX_free(context); }
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(X509_CRL* list) const { X509_CRL_free(list); }
  void operator()(X509_EXTENSION* extension) const { X509_EXTENSION_free(extension); }
  void operator()(ASN1_STRING* value) const { ASN1_STRING_free(value); }
};
template <class T>
using Owned = std::unique_ptr<T, Free>;

}  // namespace drivers::pki
