// Joins lambdas into one visitor of a std::variant.
#pragma once

namespace reactor {

template <class... Calls>
struct Overloaded : Calls... {
  using Calls::operator()...;
};
template <class... Calls>
Overloaded(Calls...) -> Overloaded<Calls...>;  // clang 14 needs this line

}  // namespace reactor
