#include "client/handler_thread.h"

#include <cxxabi.h>

#include <cstdlib>
#include <exception>
#include <string>
#include <typeinfo>
#include <utility>

#include "absl/strings/str_cat.h"

namespace fila::client {
namespace {

// Call this in a catch block. `what` can be empty.
HandlerThread::Outcome Thrown(const v1::LeasedTask& task, const std::string& what) {
  std::string reason = "the handler threw ";
  if (const std::type_info* const type = abi::__cxa_current_exception_type(); type == nullptr) {
    reason += "an exception of another language";
  } else {
    const std::unique_ptr<char, void (*)(void*)> name(abi::__cxa_demangle(type->name(), nullptr, nullptr, nullptr),
                                                      std::free);
    reason += name == nullptr ? type->name() : name.get();
  }
  if (!what.empty()) absl::StrAppend(&reason, ": ", what);
  return {.verdict = {.kind = Verdict::Kind::kNack, .reason = std::move(reason), .delay = RetryDelay(task.attempt())},
          .threw = true};
}

}  // namespace

void HandlerThread::Begin(v1::LeasedTask task) {
  task_ = std::move(task);
  state_ = State::kBusy;
}

bool HandlerThread::Abandon() {
  State busy = State::kBusy;
  return state_.compare_exchange_strong(busy, State::kAbandoned);
}

std::optional<HandlerThread::Outcome> HandlerThread::Run(const std::stop_token& stop) {
  Outcome outcome;
  try {
    outcome.verdict = (*handler_)(task_, stop);
  } catch (const std::exception& error) {
    outcome = Thrown(task_, error.what());
  } catch (const char* text) {
    outcome = Thrown(task_, text);
  } catch (const std::string& text) {
    outcome = Thrown(task_, text);
  } catch (...) {
    outcome = Thrown(task_, "");
  }
  if (state_.exchange(State::kIdle) == State::kAbandoned) return std::nullopt;
  return outcome;
}

}  // namespace fila::client
