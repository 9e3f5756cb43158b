// Combines several lambdas into one visitor for std::visit.
#ifndef FILA_TESTS_SIMULATION_BASE_OVERLOADED_H_
#define FILA_TESTS_SIMULATION_BASE_OVERLOADED_H_

namespace fila::sim {

template <class... Ts>
struct Overloaded : Ts... {
  using Ts::operator()...;
};
template <class... Ts>
Overloaded(Ts...) -> Overloaded<Ts...>;

}  // namespace fila::sim

#endif  // FILA_TESTS_SIMULATION_BASE_OVERLOADED_H_
