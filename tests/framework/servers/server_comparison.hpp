#pragma once
// Checks a simulation against a real server. Both get the same random requests at the same times, and must give the
// same replies.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <vector>

#include "framework/dice.hpp"
#include "frozen_clock_server.hpp"

namespace redlease::testing_support {

constexpr std::int64_t simulated_start_us{1'800'000'000'000'000};  // when the simulated time starts, in microseconds

inline std::string ms(std::optional<Millis> time) { return time ? std::to_string(time->count()) + " ms" : "ever"; }

struct ComparedStep {
  std::string asked, expected;
  std::function<std::string(FrozenClockServer&)> answered;  // reads the real server's reply, formatted like `expected`
};

// `Model` is the simulation under test. It must provide:
// - Model(seed), which creates an empty simulation.
// - step(FrozenClockServer&, Dice), which applies a random request to the simulation, adds the same request to the
//   server's batch, and returns a ComparedStep.
// - A static channels(), which returns the channels to subscribe to on the real server.
template <class Model>
class ServerComparison {
 public:
  // Compares `ordinary` random sequences of requests. To show that they cover the interesting cases, each entry of
  // `must_happen` must be the beginning of a reply that occurs more than 50 times.
  //
  // Set the environment variable REDLEASE_AGAINST_SERVER=n to run n sequences instead. Set REDLEASE_AGAINST_SEED=n to
  // run only sequence n and print all of its replies.
  void run(std::uint64_t ordinary, const std::vector<std::string>& must_happen) {
    if (const char* const one = std::getenv("REDLEASE_AGAINST_SEED")) {
      const Sequence sequence = sequence_of(std::strtoull(one, nullptr, 10));
      const auto difference = first_difference({&sequence, 1}, &std::cout);
      EXPECT_FALSE(difference) << difference->text;
      return;
    }
    const char* const many = std::getenv("REDLEASE_AGAINST_SERVER");
    const std::uint64_t sequences = many == nullptr ? ordinary : std::strtoull(many, nullptr, 10);
    for (std::uint64_t seed = 0; seed < sequences;) {
      std::vector<Sequence> batch;
      while (batch.size() < at_once && seed < sequences) batch.push_back(sequence_of(seed++));
      const auto difference = first_difference(batch);
      if (!difference) continue;
      const Sequence& found = batch[difference->sequence];
      FAIL() << "REDLEASE_AGAINST_SEED=" << found.seed << " after " << found.seed + 1
             << " sequences. The shortest that shows it:\n"
             << shortest(found, difference->step);
    }
    if (many != nullptr) return;
    for (const std::string& reply : must_happen) {
      const auto from = seen_.lower_bound(reply);
      EXPECT_TRUE(from != seen_.end() && from->first.starts_with(reply) && from->second > 50) << reply;
    }
  }

 private:
  static constexpr std::size_t at_once = 50, steps = 25;

  struct Sequence {
    std::uint64_t seed;
    std::vector<std::uint64_t> rolls;  // each step has its own seed, so that shortest() can drop any step
  };
  struct Difference {
    std::size_t sequence, step;
    std::string text;
  };

  static Sequence sequence_of(std::uint64_t seed) {
    Sequence sequence{seed, {}};
    Dice dice(seed);
    for (std::size_t i = 0; i < steps; ++i) sequence.rolls.push_back(dice.roll());
    return sequence;
  }

  std::optional<Difference> first_difference(std::span<const Sequence> sequences, std::ostream* trace = nullptr) {
    std::vector<std::vector<ComparedStep>> all;
    for (const Sequence& sequence : sequences) {
      server_.add({"FLUSHALL"});
      Model model(sequence.seed);
      std::vector<ComparedStep>& compared = all.emplace_back();
      for (const std::uint64_t roll : sequence.rolls) compared.push_back(model.step(server_, Dice(roll)));
    }
    server_.send();
    std::optional<Difference> difference;
    for (std::size_t i = 0; i < all.size(); ++i) {
      for (std::size_t step = 0; step < all[i].size(); ++step) {
        const ComparedStep& each = all[i][step];
        const std::string answered = each.answered(server_);
        if (trace != nullptr) *trace << each.asked << "\n    " << answered << '\n';
        ++seen_[answered.substr(0, answered.find_first_of(",\n"))];
        if (difference || answered == each.expected) continue;
        difference = {i, step,
                      each.asked + "\n  the server:     " + answered + "\n  the simulation: " + each.expected + '\n'};
      }
    }
    return difference;
  }

  // Shrinks a failing sequence by dropping steps for as long as the replies still differ. Returns a trace of the rest.
  std::string shortest(Sequence sequence, std::size_t last) {
    sequence.rolls.resize(last + 1);
    for (std::size_t i = sequence.rolls.size(); i-- > 0;) {
      Sequence shorter = sequence;
      shorter.rolls.erase(shorter.rolls.begin() + static_cast<std::ptrdiff_t>(i));
      const auto difference = first_difference({&shorter, 1});
      if (!difference) continue;
      shorter.rolls.resize(difference->step + 1);
      sequence = shorter;
      i = sequence.rolls.size();
    }
    std::ostringstream text;
    const auto difference = first_difference({&sequence, 1}, &text);
    return text.str() + "The last of them differs:\n" + (difference ? difference->text : "not any more\n");
  }

  FrozenClockServer server_{Model::channels()};
  std::map<std::string, std::uint64_t> seen_;
};

}  // namespace redlease::testing_support
