#include "server/frontend/shared/requests/option_plan.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/proto/proto_time.h"
#include "common/text/trace_context.h"
#include "server/common/tasks/task_option_table.h"
#include "server/frontend/shared/requests/bounds.h"

namespace fila::api {
namespace {

constexpr size_t kWebhookIdBytesMax = 128;

Refusal ConvertDelay(const google::protobuf::Duration& delay, const char* field, int64_t* us) {
  const std::optional<int64_t> delay_us = ToDelay(delay);
  if (!delay_us) return BadDelay(field);
  *us = *delay_us;
  return std::nullopt;
}

Refusal ConvertTtl(const google::protobuf::Duration& ttl, const char* field, int64_t* us) {
  const std::optional<absl::Duration> span = ToDuration(ttl);
  if (!span || *span < absl::Seconds(1) || *span > kTtlMax) {
    return BadField(field, "TTL_OUT_OF_RANGE", "must be from 1s to 366 days (31622400s)");
  }
  *us = ToMicrosUp(*span);
  return std::nullopt;
}

Refusal CheckPriority(uint32_t priority, const char* field) {
  if (priority <= kPriorityMax) return std::nullopt;
  return BadField(field, "PRIORITY_OUT_OF_RANGE", "must be 0-9");
}

Refusal CheckReplaceKey(const std::string& key, const char* field, const v1::NewTask& task) {
  if (Refusal refusal = CheckName(key, kReplaceKeyBytesMax, field, "REPLACE_KEY_INVALID")) return refusal;
  if (task.set().empty()) return std::nullopt;
  return BadField(field, "REPLACE_KEY_WITH_SET", "can't be used with set, where a replaced task would count as failed");
}

Refusal CheckTraceparent(const std::string& parent, const char* field) {
  if (IsTraceparent(parent)) return std::nullopt;
  return BadField(field, "TRACEPARENT_INVALID",
                  "must be a W3C traceparent: 00-TRACE-SPAN-FLAGS, with 32, 16 and 2 lowercase hex digits, and no id "
                  "of only zeros");
}

Refusal CopyTracestate(const task_options::TextOption& option, const std::string& state, storage::v1::TaskToAdd* to) {
  const std::optional<std::string> fitted = FitTracestate(state);
  if (!fitted.has_value()) {
    return BadField(option.name, "TRACESTATE_INVALID",
                    "must be a W3C tracestate: up to 32 entries such as vendor=value, separated by commas");
  }
  option.command.Set(*fitted, to);
  return std::nullopt;
}

Refusal CheckWebhookId(const std::string& id, const char* field) {
  const auto is_allowed = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
  };
  if (id.size() <= kWebhookIdBytesMax && std::ranges::all_of(id, is_allowed)) return std::nullopt;
  return BadField(field, "WEBHOOK_ID_INVALID", "must have at most 128 letters, digits, dashes and underscores");
}

// Each of these three checks an option that is set, and writes it to the command if it is valid.

Refusal PlanValue(const task_options::DurationOption& option, const v1::NewTask& from, storage::v1::TaskToAdd* to) {
  using enum task_options::DurationCheck;
  const google::protobuf::Duration& duration = option.request.Get(from);
  int64_t us = 0;
  Refusal refusal;
  switch (option.check) {
    case kDelay:
      refusal = ConvertDelay(duration, option.name, &us);
      break;
    case kTtl:
      refusal = ConvertTtl(duration, option.name, &us);
      break;
    case kTimeLimit:
      refusal = CopyTimeLimit(duration, option.name, &us);
      break;
  }
  if (!refusal) option.command.Set(us, to);
  return refusal;
}

Refusal PlanValue(const task_options::NumberOption& option, const v1::NewTask& from, storage::v1::TaskToAdd* to) {
  using enum task_options::NumberCheck;
  const uint32_t number = option.request.Get(from);
  Refusal refusal;
  switch (option.check) {
    case kPriority:
      refusal = CheckPriority(number, option.name);
      break;
  }
  if (!refusal) option.command.Set(number, to);
  return refusal;
}

Refusal PlanValue(const task_options::TextOption& option, const v1::NewTask& from, storage::v1::TaskToAdd* to) {
  using enum task_options::TextCheck;
  const std::string& text = option.request.Get(from);
  Refusal refusal;
  switch (option.check) {
    case kGroup:
      refusal = CheckName(text, kGroupBytesMax, option.name, "GROUP_INVALID");
      break;
    case kSet:
      refusal = CheckSetName(text, option.name);
      break;
    case kReplaceKey:
      refusal = CheckReplaceKey(text, option.name, from);
      break;
    case kTraceparent:
      refusal = CheckTraceparent(text, option.name);
      break;
    case kTracestate:  // the only one that can be shortened
      return CopyTracestate(option, text, to);
    case kWebhookId:
      refusal = CheckWebhookId(text, option.name);
      break;
  }
  if (!refusal) option.command.Set(text, to);
  return refusal;
}

// Not inlined, or ForEach would copy all checks into each row.
template <typename Option>
[[gnu::noinline]] Refusal PlanOption(const Option& option, const v1::NewTask& from, const ApiSettings& settings,
                                     storage::v1::TaskToAdd* to) {
  const task_options::Needed& needs = option.needs;
  if (needs.getter != nullptr && (from.*needs.getter)().empty()) {
    return BadField(option.name, needs.reason, absl::StrCat("needs a ", needs.name));
  }
  if (Refusal refusal = PlanValue(option, from, to)) return refusal;
  return option.feature == nullptr ? std::nullopt : Require(*option.feature, settings);
}

// Not inlined, for the same reason.
[[gnu::noinline]] google::protobuf::Duration PublicValue(int64_t us) { return ToProto(absl::Microseconds(us)); }
uint32_t PublicValue(uint32_t number) { return number; }
std::string_view PublicValue(std::string_view text) { return text; }

}  // namespace

Refusal PlanOptions(const v1::NewTask& from, const ApiSettings& settings, storage::v1::TaskToAdd* to) {
  Refusal refusal;
  task_options::ForEach([&](const auto& option) {
    if (!refusal && task_options::IsSet(option.request.Get(from))) refusal = PlanOption(option, from, settings, to);
  });
  return refusal;
}

void PlanOptionsOfRerun(const storage::v1::TaskDetails& from, storage::v1::TaskToAdd* to) {
  task_options::ForEach([&](const auto& option) {
    if (option.in_rerun) option.command.Set(option.details.Get(from), to);
  });
}

void FillOptions(const storage::v1::TaskToAdd& from, v1::NewTask* to) {
  task_options::ForEach([&](const auto& option) {
    const auto& value = option.command.Get(from);
    if (task_options::IsSet(value)) option.request.Set(PublicValue(value), to);
  });
}

void FillOptions(const storage::v1::TaskDetails& from, v1::Task* to) {
  task_options::ForEach([&](const auto& option) {
    if (!option.shown.exists()) return;
    const auto& value = option.details.Get(from);
    if (task_options::IsSet(value)) option.shown.Set(PublicValue(value), to);
  });
}

}  // namespace fila::api
