if(NOT REDLEASE_TEST_ALL)
  return()
endif()

find_path(ASIO_INCLUDE_DIR asio.hpp)
find_package(Boost 1.81 CONFIG QUIET)
if(NOT ASIO_INCLUDE_DIR OR NOT Boost_FOUND)
  message(STATUS "AsioClient is not tested: that needs Asio and Boost 1.81")
  return()
endif()
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  add_compile_options(-Wno-tsan -Wno-mismatched-new-delete)  # about Asio's memory fences and coroutine frames
endif()

# The same tests run with Asio and with Boost.Asio. CTest runs each of the two programs as one test, since the tests in them have
# the same names.
redlease_test(ONE_PROCESS)
target_include_directories(async_asio_test SYSTEM PRIVATE ${ASIO_INCLUDE_DIR})
target_compile_definitions(async_asio_test PRIVATE ASIO_HAS_CO_AWAIT ASIO_HAS_STD_COROUTINE)

get_target_property(sources async_asio_test SOURCES)
add_test_program(async_asio_boost_test ${sources})
register_as_one_test(async_asio_boost_test)
target_compile_definitions(async_asio_boost_test PRIVATE REDLEASE_TEST_BOOST)
target_link_libraries(async_asio_boost_test PRIVATE Boost::headers)
