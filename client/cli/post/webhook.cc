#include "client/cli/post/webhook.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <map>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/invariant.h"
#include "common/base/version.h"
#include "nlohmann/json.hpp"

namespace fila::cli {
namespace {

constexpr size_t kWebhookKeyBytesMin = 24;  // from the specification
constexpr size_t kWebhookKeysMax = 8;
constexpr size_t kWebhookIdBytes = 16;

using Sha256Digest = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

const unsigned char* UnsignedBytes(const std::string& text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

std::string WebhookSignatures(const std::vector<std::string>& keys, const std::string& text) {
  return absl::StrJoin(keys, " ", [&text](std::string* out, const std::string& key) {
    Sha256Digest digest{};
    const bool hashed = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), UnsignedBytes(text), text.size(),
                             digest.data(), nullptr) != nullptr;
    FILA_INVARIANT(hashed, "OpenSSL has no HMAC");
    absl::StrAppend(out, "v1,", absl::Base64Escape(std::string(digest.begin(), digest.end())));
  });
}

const char* ContentTypeOf(const std::string& payload) {
  const size_t first = payload.find_first_not_of(" \t\r\n");
  const bool structured = first != std::string::npos && (payload[first] == '{' || payload[first] == '[');
  // The parser would take a zero byte for the end.
  const bool json = structured && payload.find('\0') == std::string::npos && nlohmann::ordered_json::accept(payload);
  return json ? "application/json" : "application/octet-stream";
}

std::string HeadersAsJson(const v1::LeasedTask& task, bool ascii) {
  const std::map<std::string, std::string> headers(task.headers().begin(), task.headers().end());
  const std::string json =
      nlohmann::ordered_json(headers).dump(-1, ' ', ascii, nlohmann::ordered_json::error_handler_t::replace);
  return absl::StrReplaceAll(json, {{"\x7f", "\\u007f"}});
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ParseWebhookSecrets(absl::string_view text) {
  const auto wrong = [](const auto&... what) {
    return absl::InvalidArgumentError(absl::StrCat(what..., "; make one with: echo whsec_$(openssl rand -base64 32)"));
  };
  std::vector<std::string> keys;
  int number = 0;
  for (const absl::string_view line : absl::StrSplit(text, absl::ByAnyChar("\r\n"))) {
    ++number;
    for (absl::string_view word : absl::StrSplit(line, absl::ByAnyChar(" \t"), absl::SkipEmpty())) {
      if (word.front() == '#') break;
      std::string& key = keys.emplace_back();
      if (!absl::ConsumePrefix(&word, "whsec_") || !absl::Base64Unescape(word, &key)) {
        return wrong("line ", number, " is not a secret, which is whsec_ and then base64, without quotes");
      }
      if (key.size() < kWebhookKeyBytesMin)
        return wrong("line ", number, " has a secret of less than ", kWebhookKeyBytesMin, " bytes");
    }
  }
  if (keys.empty()) return wrong("has no secret");
  if (keys.size() > kWebhookKeysMax)
    return absl::InvalidArgumentError(absl::StrCat("has more than ", kWebhookKeysMax, " secrets"));
  return keys;
}

absl::StatusOr<HttpFields> ParseOperatorFields(absl::string_view text) {
  static constexpr std::array kOurs = {"content-length", "content-type",      "expect", "traceparent",
                                       "tracestate",     "transfer-encoding", "upgrade"};
  absl::StatusOr<HttpFields> fields = ParseHttpFields(text);
  if (!fields.ok()) return fields;
  for (const auto& [name, value] : *fields) {
    if (name == "connection" && !absl::EqualsIgnoreCase(value, "close")) {
      return absl::InvalidArgumentError("can't set connection to anything but close");
    }
    if (name.starts_with("fila-") || name.starts_with("webhook-") || std::count(kOurs.begin(), kOurs.end(), name) > 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("can't set ", name, name == "content-type" ? "; use --content-type" : ", which fila controls"));
    }
  }
  return fields;
}

// A hash, because producers choose task ids, and a '.' would make the signed text ambiguous. The time tells apart two
// tasks that use one id after each other. Receivers store these ids, so the formula must not change.
std::string DerivedWebhookId(const std::string& queue, const std::string& task_id,
                             const google::protobuf::Timestamp& enqueued) {
  const std::string name = absl::StrCat(queue, " ", enqueued.seconds(), " ", enqueued.nanos(), " ", task_id);
  Sha256Digest digest{};
  const bool hashed = SHA256(UnsignedBytes(name), name.size(), digest.data()) != nullptr;
  FILA_INVARIANT(hashed, "OpenSSL has no SHA-256");
  return "msg_" + absl::BytesToHexString(std::string(digest.begin(), digest.begin() + kWebhookIdBytes));
}

HttpFields WebhookFields(const v1::LeasedTask& task, const WebhookOptions& options, absl::Time now) {
  const std::string id = task.webhook_id().empty() ? DerivedWebhookId(task.queue(), task.task_id(), task.enqueue_time())
                                                   : task.webhook_id();
  const std::string timestamp = absl::StrCat(absl::ToUnixSeconds(now));
  HttpFields fields = options.fields;
  const auto add = [&fields](const char* name, std::string value) {
    if (!value.empty() && IsFieldValue(value)) fields.emplace_back(name, std::move(value));
  };
  if (std::none_of(fields.begin(), fields.end(), [](const auto& field) { return field.first == "user-agent"; })) {
    add("User-Agent", absl::StrCat("fila/", Version()));
  }
  add("Content-Type", options.content_type.empty() ? ContentTypeOf(task.payload()) : options.content_type);
  add("webhook-id", id);
  add("webhook-timestamp", timestamp);
  add("webhook-signature", WebhookSignatures(options.keys, absl::StrCat(id, ".", timestamp, ".", task.payload())));
  add("fila-queue", task.queue());
  add("fila-task-id", PercentEncoded(task.task_id()));
  add("fila-attempt", absl::StrCat(task.attempt()));
  add("fila-attempts-since-redrive", absl::StrCat(task.attempts_since_redrive()));
  add("fila-snoozes", absl::StrCat(task.snoozes()));
  add("fila-group", PercentEncoded(task.group()));
  add("fila-priority", absl::StrCat(task.priority()));
  add("fila-lease-token", absl::StrCat(task.lease_token()));
  add("fila-set", PercentEncoded(task.set()));
  if (options.task_headers != "off") {
    fields.emplace_back("fila-headers", HeadersAsJson(task, /*ascii=*/options.task_headers == "ascii"));
  }
  add("traceparent", task.traceparent());
  add("tracestate", task.tracestate());
  return fields;
}

}  // namespace fila::cli
