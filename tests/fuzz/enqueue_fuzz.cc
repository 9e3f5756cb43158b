// The enqueue parser against protobuf. Every input is read both as a command and as a batch.
#include <algorithm>

#include "common/base/invariant.h"
#include "google/protobuf/stubs/logging.h"
#include "server/queue/rows/enqueue_parser.h"
#include "tests/fuzz/target.h"
#include "tests/support/enqueue_comparison.h"

namespace fila::fuzz {
namespace {

void CheckCommand(std::string_view bytes) {
  queue::FindNewTasks(bytes, [](auto, const auto& tasks) { FILA_INVARIANT(tasks.count > 0, "only tasks count"); });
  queue::EnqueueView view;
  const bool read = queue::ReadEnqueue(bytes, &view);
  storage::v1::Command command;
  const bool is_enqueue = command.ParseFromString(std::string(bytes)) && command.has_enqueue();
  FILA_INVARIANT(is_enqueue || !read, "we accept only what protobuf accepts");
  if (!is_enqueue) return;
  if (!read) {
    command.DiscardUnknownFields();
    queue::ViewEnqueue(command.enqueue(), &view);
  }
  const std::string differences = test::Differences(view, command.enqueue());
  FILA_INVARIANT(differences.empty(), "the view has what protobuf reads: " + differences);
}

void CheckBatch(std::string_view bytes) {
  uint32_t apply_version = 0;
  std::vector<std::string_view> commands;
  if (!queue::ReadBatch(bytes, &apply_version, &commands)) return;
  storage::v1::Batch batch;
  FILA_INVARIANT(batch.ParseFromString(std::string(bytes)), "we accept only the batches that protobuf accepts");
  FILA_INVARIANT(batch.apply_version() == apply_version && std::ranges::equal(batch.commands(), commands),
                 "a batch has what protobuf reads");
  std::ranges::for_each(commands, CheckCommand);
}

void Check(std::string_view input) {
  const google::protobuf::LogSilencer about_bad_utf8;
  CheckCommand(input);
  CheckBatch(input);
}

}  // namespace

Target EnqueueTarget() {
  storage::v1::Command small;
  small.mutable_enqueue()->add_tasks()->set_task_id("a");
  small.mutable_enqueue()->set_dedup_window_us(int64_t{1} << 62);
  storage::v1::Batch batch;
  batch.set_apply_version(1);
  batch.add_commands(small.SerializeAsString());
  return {.name = "Enqueue",
          .check = Check,
          .seeds = {test::EnqueueWithEveryField().SerializeAsString(), small.SerializeAsString(),
                    batch.SerializeAsString()},
          .words = {"\x80\x80\x80\x80", "\xff\xff\xff\xff\x0f", "\xc3\xa4"}};
}

}  // namespace fila::fuzz
