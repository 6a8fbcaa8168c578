set(CMAKE_CXX_STANDARD 17)

# Linking redlease raises this library to C++23. PRIVATE keeps that from spreading to the targets that use it.
add_library(lease_mutex STATIC lease_mutex.cpp)
target_include_directories(lease_mutex PUBLIC .)
target_link_libraries(lease_mutex PRIVATE redlease::redlease)

add_executable(cpp17 cpp17.cpp)
target_link_libraries(cpp17 PRIVATE lease_mutex)
