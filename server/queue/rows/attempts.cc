#include "server/queue/rows/attempts.h"

#include <algorithm>

#include "common/text/cut_text.h"
#include "common/text/names.h"
#include "server/queue/rows/hash.h"

namespace fila::queue {
namespace {

// Added to the end of an attempt that has a progress, or a stack trace.
constexpr unsigned kWithProgress = 0x80;
constexpr unsigned kWithStackTrace = 0x40;

// The name of a trace is its hash, with its size in the low bits.
constexpr uint64_t kTraceSizeBits = 0xFFFF;
static_assert(kStackTraceBytesMax <= kTraceSizeBits);

std::string AttemptsKey(TaskPlace task) {
  std::string key;
  SequenceKey(RowKind::kAttempts, task.queue, task.sequence, &key);
  return key;
}

std::string StackTraceKey(TaskPlace task, uint64_t trace) {
  std::string key;
  SequenceKey(RowKind::kStackTrace, task.queue, task.sequence, &key);
  RowWriter(&key).BigEndian64(trace);
  return key;
}

bool HasTrace(const std::vector<uint64_t>& traces, uint64_t trace) { return std::ranges::count(traces, trace) != 0; }

// Each once, the newest first.
std::vector<uint64_t> TracesOf(const std::vector<AttemptRow>& attempts) {
  std::vector<uint64_t> traces;
  for (auto attempt = attempts.rbegin(); attempt != attempts.rend(); ++attempt) {
    if (attempt->trace != 0 && !HasTrace(traces, attempt->trace)) traces.push_back(attempt->trace);
  }
  return traces;
}

}  // namespace

void Encode(const std::vector<AttemptRow>& attempts, std::string* out) {
  RowWriter writer(out);
  for (const AttemptRow& attempt : attempts) {
    writer.Varint(attempt.attempt);
    writer.Byte(static_cast<uint8_t>(static_cast<unsigned>(attempt.end) | (attempt.progress ? kWithProgress : 0U) |
                                     (attempt.trace != 0 ? kWithStackTrace : 0U)));
    writer.Varint(static_cast<uint64_t>(attempt.leased_us));
    writer.Varint(static_cast<uint64_t>(attempt.ended_us));
    writer.String(attempt.worker_id);
    writer.String(attempt.reason);
    if (attempt.progress.has_value()) WriteProgress(*attempt.progress, &writer);
    if (attempt.trace != 0) writer.Fixed64(attempt.trace);
  }
}

std::vector<AttemptRow> DecodeAttempts(std::string_view bytes) {
  RowReader reader(bytes);
  std::vector<AttemptRow> attempts;
  while (!reader.empty()) {
    AttemptRow& attempt = attempts.emplace_back();
    attempt.attempt = static_cast<uint32_t>(reader.Varint());
    const unsigned end = reader.Byte();
    attempt.end = static_cast<AttemptEnd>(end & ~(kWithProgress | kWithStackTrace));
    attempt.leased_us = static_cast<int64_t>(reader.Varint());
    attempt.ended_us = static_cast<int64_t>(reader.Varint());
    attempt.worker_id = reader.String();
    attempt.reason = reader.String();
    if ((end & kWithProgress) != 0) attempt.progress = ReadProgress(&reader);
    if ((end & kWithStackTrace) != 0) attempt.trace = reader.Fixed64();
  }
  return attempts;
}

std::vector<AttemptRow> FindAttempts(const Table& table, TaskPlace task, std::string* bytes) {
  return table.Get(AttemptsKey(task), bytes) ? DecodeAttempts(*bytes) : std::vector<AttemptRow>();
}

std::string FindStackTrace(const Table& table, TaskPlace task, const AttemptRow& attempt) {
  std::string text;
  if (attempt.trace != 0) table.Get(StackTraceKey(task, attempt.trace), &text);
  return text;
}

void AddAttempt(TaskPlace task, std::vector<AttemptRow> attempts, AttemptRow attempt, std::string_view stack_trace,
                Ledger* ledger) {
  const std::vector<uint64_t> before = TracesOf(attempts);
  const std::string_view text = CutText(stack_trace, kStackTraceBytesMax);
  if (!text.empty()) {
    attempt.trace = (Hash64(text, 0) & ~kTraceSizeBits) | text.size();
    if (!HasTrace(before, attempt.trace)) ledger->Put(StackTraceKey(task, attempt.trace), text);
  }
  KeepNewest(attempt, kAttemptsKeptMax, &attempts);
  std::vector<uint64_t> kept = TracesOf(attempts);
  kept.resize(std::min(kept.size(), kStackTracesKeptMax));
  for (const uint64_t trace : before) {
    if (!HasTrace(kept, trace)) ledger->Delete(StackTraceKey(task, trace));
  }
  for (AttemptRow& one : attempts) {
    if (!HasTrace(kept, one.trace)) one.trace = 0;
  }
  std::string value;
  Encode(attempts, &value);
  ledger->Put(AttemptsKey(task), value);
}

uint64_t BytesOfAttempts(const Table& table, TaskPlace task) {
  std::string bytes;
  uint64_t of_traces = 0;
  for (const uint64_t trace : TracesOf(FindAttempts(table, task, &bytes))) of_traces += trace & kTraceSizeBits;
  return bytes.size() + of_traces;
}

void DeleteAttempts(TaskPlace task, Ledger* ledger) {
  std::string bytes;
  for (const uint64_t trace : TracesOf(FindAttempts(ledger->table(), task, &bytes))) {
    ledger->Delete(StackTraceKey(task, trace));
  }
  ledger->Delete(AttemptsKey(task));
}

}  // namespace fila::queue
