cmake_minimum_required(VERSION 4.4)
# Checks that find_package(redlease) works in several kinds of project, and adds nothing that they did not ask for. The package is
# installed from the folder BUILD.
file(REMOVE_RECURSE ${WORK})
execute_process(COMMAND ${CMAKE_COMMAND} --install ${BUILD} --prefix ${WORK}/prefix --component development
  OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)

# Writes a project, and builds it in a fresh folder. It must not get a warning, or a compile command for redlease's sources.
function(builds name text)
  set(folder ${WORK}/${name})
  file(WRITE ${folder}/CMakeLists.txt "${text}")
  file(WRITE ${folder}/main.c "int main(void) { return 0; }\n")
  file(COPY ${CMAKE_CURRENT_LIST_DIR}/consumer/main.cpp DESTINATION ${folder})
  # CMake 4 refuses a project that asks for 3.1, unless CMAKE_POLICY_VERSION_MINIMUM is set.
  execute_process(COMMAND ${CMAKE_COMMAND} -S ${folder} -B ${folder}/build -G ${GENERATOR} -DCMAKE_CXX_COMPILER=${COMPILER}
    -DCMAKE_PREFIX_PATH=${WORK}/prefix -DCMAKE_EXPORT_COMPILE_COMMANDS=ON -DCMAKE_POLICY_VERSION_MINIMUM=3.5
    -Werror=author -Wno-deprecated -Wno-unused-cli OUTPUT_QUIET COMMAND_ERROR_IS_FATAL ANY)
  execute_process(COMMAND ${CMAKE_COMMAND} --build ${folder}/build COMMAND_ERROR_IS_FATAL ANY)

  file(READ ${folder}/build/compile_commands.json commands)
  if(commands MATCHES "redlease/src\\.cpp")
    message(FATAL_ERROR "The project '${name}' has redlease's src.cpp in its compile_commands.json")
  endif()
endfunction()

builds(plain [[
cmake_minimum_required(VERSION 4.4)
project(plain LANGUAGES CXX)
find_package(redlease 0.1 REQUIRED)
if(TARGET redlease::source)
  message(FATAL_ERROR "redlease::source is defined, although its component was not named")
endif()
add_executable(main main.cpp)
target_link_libraries(main PRIVATE redlease::redlease)
]])

builds(old_policies [[
cmake_minimum_required(VERSION 3.10)
project(old_policies LANGUAGES CXX)
cmake_policy(GET CMP0077 before)
find_package(redlease 0.1 REQUIRED COMPONENTS static source)
cmake_policy(GET CMP0077 after)
if(NOT after STREQUAL before)
  message(FATAL_ERROR "redlease has changed the project's policies")
endif()
add_executable(main main.cpp)
target_link_libraries(main PRIVATE redlease::redlease)
]])

# This project wants only the tool. It has no C++ compiler, and later defines targets with the names of redlease's dependencies.
builds(without_library [[
cmake_minimum_required(VERSION 4.4)
project(without_library LANGUAGES C)
find_package(redlease 0.1 REQUIRED OPTIONAL_COMPONENTS tool)
foreach(name hiredis::hiredis fmt::fmt OpenSSL::SSL)
  add_library(${name} INTERFACE IMPORTED)
endforeach()
add_executable(main main.c)
]])
