// Puts a server 1 ms away. It prints the port of a proxy that delays each request, and runs until its input ends.
//   peer_delay <port>
#include <chrono>
#include <iostream>
#include <string>

#include "redlease/testing/fault_proxy.hpp"

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: peer_delay <port>\n";
    return 2;
  }
  redlease::FaultProxy proxy(std::string("redis://127.0.0.1:") + argv[1]);
  proxy.on_new({.up = {.delay = std::chrono::milliseconds(1)}});
  std::cout << proxy.port() << std::endl;
  std::cin.get();
}
