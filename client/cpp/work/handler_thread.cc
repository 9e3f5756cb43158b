#include "client/cpp/work/handler_thread.h"

#include <cxxabi.h>

#include <cstdlib>
#include <exception>
#include <string>
#include <typeinfo>
#include <utility>

#include "client/cpp/base/process.h"

namespace fila::client {
namespace {

// Call this in a catch block.
std::string TypeOfException() {
  const std::type_info* const type = abi::__cxa_current_exception_type();
  if (type == nullptr) return "an exception of another language";
  const std::unique_ptr<char, void (*)(void*)> name(abi::__cxa_demangle(type->name(), nullptr, nullptr, nullptr),
                                                    std::free);
  return name == nullptr ? type->name() : name.get();
}

// The type and the text of an exception. Then sets *error to the one that is nested in it, if any.
std::string TakeException(std::exception_ptr* error) {
  const auto with = [](const std::string& what) { return TypeOfException() + (what.empty() ? "" : ": ") + what; };
  try {
    std::rethrow_exception(std::exchange(*error, nullptr));
  } catch (const std::exception& thrown) {
    if (const auto* nested = dynamic_cast<const std::nested_exception*>(&thrown)) *error = nested->nested_ptr();
    return with(thrown.what());
  } catch (const char* text) {
    return with(text);
  } catch (const std::string& text) {
    return with(text);
  } catch (...) {
    return with("");
  }
}

// Call this in a catch block. The stack is gone by then, so the nested exceptions stand in for its trace.
HandlerThread::Outcome Thrown() {
  std::exception_ptr error = std::current_exception();
  std::string trace = error == nullptr ? TypeOfException() : TakeException(&error);
  Verdict failed = Verdict::Retry("the handler threw " + trace);
  while (error != nullptr) trace += "\ncaused by " + TakeException(&error);
  failed.stack_trace = std::move(trace);
  return {.verdict = std::move(failed), .threw = true};
}

}  // namespace

void HandlerThread::Begin(v1::LeasedTask task) {
  task_ = std::move(task);
  logged_as_late = false;
  state_ = State::kBusy;
}

bool HandlerThread::Abandon() {
  State busy = State::kBusy;
  return state_.compare_exchange_strong(busy, State::kAbandoned);
}

std::optional<HandlerThread::Outcome> HandlerThread::Run(const std::stop_token& stop) {
  std::optional<Outcome> outcome;
  try {
    const InUserCode user_code(InUserCode::Kind::kHandler);
    outcome = Outcome{.verdict = (*handler_)(task_, stop)};
  } catch (...) {
    outcome = Thrown();
  }
  if (state_.exchange(State::kIdle) == State::kAbandoned) return std::nullopt;
  return outcome;
}

}  // namespace fila::client
