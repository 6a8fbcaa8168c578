#pragma once
// What doctor knows about a quorum. Once each of its servers has been examined, doctor.cpp runs quorum_checks() on the
// main thread to judge them together.
#include <cstddef>
#include <span>

#include "cli/doctor/finding.hpp"
#include "cli/doctor/group.hpp"
#include "redlease/detail/plan/quorum_round.hpp"

namespace redlease::cli::doctor {

struct Quorum : Group {
  std::size_t majority() const { return detail::majority_of(members.size()); }
};
std::span<const CheckOf<Quorum>> quorum_checks();

}  // namespace redlease::cli::doctor
