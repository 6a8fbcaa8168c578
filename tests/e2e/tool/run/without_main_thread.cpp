// A program whose main thread exits while another thread works on for a minute. It then writes
// its process id to the file that its argument names.
#include <pthread.h>
#include <unistd.h>

#include <fstream>
#include <thread>

int main(int, char** argv) {
  std::thread([file = argv[1], main_thread = ::pthread_self()] {
    ::pthread_join(main_thread, nullptr);
    std::ofstream(file) << ::getpid() << '\n';
    ::sleep(60);
    ::_exit(0);
  }).detach();
  ::pthread_exit(nullptr);
}
