#include "server/filad/dashboard.h"

#include <pthread.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <stop_token>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/time/clock.h"
#include "common/base/version.h"
#include "server/common/logged_view.h"
#include "server/web/assets.h"
#include "server/web/origin.h"

namespace fila {
namespace {

using json = nlohmann::ordered_json;

std::string ToText(absl::Time time) { return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone()); }

// The URL goes into a header of the page, so it can't contain anything else.
bool IsOrigin(const std::string& url) {
  return (absl::StartsWith(url, "http://") || absl::StartsWith(url, "https://")) && url.size() < 300 &&
         std::all_of(url.begin(), url.end(),
                     [](char c) { return absl::ascii_isalnum(c) || absl::StrContains(":/.-_[]", c); });
}

json ToJson(const web::Sample& sample) {
  return {{"time", ToText(sample.time)},
          {"enqueued", sample.enqueued},
          {"leased", sample.leased},
          {"acked", sample.acked},
          {"failed", sample.failed},
          {"tasks", sample.tasks},
          {"oldest_age", absl::ToDoubleSeconds(sample.oldest_age)}};
}

json ToJson(const web::Outage& outage) {
  json seconds;  // null while it lasts
  if (outage.length.has_value()) seconds = absl::ToDoubleSeconds(*outage.length);
  return {{"start", ToText(outage.start)}, {"seconds", seconds}, {"leader_id", ToInt(outage.leader)}};
}

std::string DayOf(const web::History& history) {
  json day = {{"minutes", json::array()}};
  for (const web::Minute& minute : history.ReadDay()) {
    day["minutes"].emplace_back(ToJson(minute.peak))["failed_attempts"] = minute.failed_attempts;
  }
  return day.dump() + "\n";
}

http::Response FreshJson(std::string body) {
  return {.content_type = "application/json", .body = std::move(body), .headers = {{"Cache-Control", "no-store"}}};
}

}  // namespace

Dashboard::Dashboard(DashboardOptions options, node::Node* node, const transport::Mesh* mesh)
    : options_(std::move(options)), node_(*node), mesh_(*mesh), sampler_([this](const std::stop_token& stop) {
        pthread_setname_np(pthread_self(), "history");
        std::unique_lock lock(mutex_);
        do {
          RunView("history", [this] { Sample(); });
        } while (!stopping_.wait_for(lock, stop, absl::ToChronoSeconds(web::kSampleInterval),
                                     [&] { return stop.stop_requested(); }));
      }) {}

http::Handlers Dashboard::handlers() {
  http::Handlers handlers = web::Assets([this] { return Origins(); });
  handlers.emplace("/web/state", http::Page([this](const http::Request&) { return FreshJson(State()); }));
  handlers.emplace("/web/day", http::Page([this](const http::Request&) { return FreshJson(DayOf(history_)); }));
  return handlers;
}

bool Dashboard::Trusts(const std::string& origin) const {
  const std::vector<std::string> origins = Origins();
  return std::any_of(origins.begin(), origins.end(),
                     [&](const std::string& own) { return web::IsSameOrigin(own, origin); });
}

void Dashboard::OnLeadershipChanged() {
  const std::lock_guard lock(leader_mutex_);
  const NodeId leader = node_.leader().id;
  history_.SetLeader(absl::Now(), leader, node_.leader_failed_at());
}

void Dashboard::Sample() {
  std::error_code unknown;
  const std::filesystem::space_info disk = std::filesystem::space(options_.data_dir, unknown);
  if (!unknown) {
    disk_free_ = disk.available;
    disk_size_ = disk.capacity;
  }
  const metrics::Instruments& counted = node_.instruments();
  const metrics::Reading reading = node_.Read();
  history_.Add(absl::Now(), {.enqueued = counted.enqueued.value(),
                             .leased = counted.leased.value(),
                             .acked = counted.acked.value(),
                             .failed = counted.nacked.value() + counted.expired.value(),
                             .tasks = reading.tasks,
                             .oldest_age = reading.queues.oldest_age.value_or(absl::ZeroDuration())});
}

std::vector<std::string> Dashboard::Origins() const {
  std::vector<std::string> origins;
  for (const auto& [id, url] : mesh_.PageUrls()) {
    if (IsOrigin(url)) origins.push_back(url);
  }
  return origins;
}

std::string Dashboard::State() {
  json state = {{"node_id", ToInt(options_.self)},
                {"version", Version()},
                {"disk_free", disk_free_.load()},
                {"disk_size", disk_size_.load()}};
  state["nodes"] = json::array({{{"node_id", ToInt(options_.self)}, {"url", options_.page_url}}});
  for (const auto& [id, url] : mesh_.PageUrls()) {
    state["nodes"].push_back({{"node_id", ToInt(id)}, {"url", IsOrigin(url) ? url : ""}});
  }
  const web::Recent recent = history_.Read();
  state["interval"] = absl::ToInt64Seconds(web::kSampleInterval);
  state["time"] = ToText(absl::Now());
  if (recent.outages_since.has_value()) state["outages_since"] = ToText(*recent.outages_since);
  state["samples"] = json::array();
  state["outages"] = json::array();
  for (const web::Sample& sample : recent.samples) state["samples"].push_back(ToJson(sample));
  for (const web::Outage& outage : recent.outages) state["outages"].push_back(ToJson(outage));
  return state.dump() + "\n";
}

}  // namespace fila
