# Converts docs/tool.md into the man page. A script: takes LOWDOWN, INPUT, OUTPUT, VERSION and DATE.
cmake_minimum_required(VERSION 4.4)
file(READ ${INPUT} text)

# A man page has a NAME section instead of a title, and its sections are top-level and in capitals.
string(FIND "${text}" "\n## " first_section)
string(SUBSTRING "${text}" ${first_section} -1 text)
string(PREPEND text "# NAME\n\nredlease - leases (distributed locks) on Redis and Valkey\n")
string(REGEX MATCHALL "\n## [^\n]+\n" headings "${text}")
foreach(heading IN LISTS headings)
  string(TOUPPER "${heading}" capitals)
  string(REPLACE "${heading}" "${capitals}" text "${text}")
endforeach()
string(REPLACE "\n##" "\n#" text "${text}")
string(REGEX REPLACE "\n!\\[[^\n]+\n" "" text "${text}")  # it cannot show pictures
string(REGEX REPLACE "\\[([^]\n]+)\\]\\([^)\n]+\\)" "\\1" text "${text}")  # relative links lead nowhere there
string(REPLACE "\n- " "\n\n- " text "${text}")  # a paragraph for each option
file(WRITE ${OUTPUT}.md "${text}")

execute_process(
  COMMAND ${LOWDOWN} -s -tman --out-no-smarty --parse-no-autolink
    -M title=REDLEASE -M section=1 -M date=${DATE} -M "source=redlease ${VERSION}" ${OUTPUT}.md
  OUTPUT_VARIABLE page COMMAND_ERROR_IS_FATAL ANY)
# Terminals have no separate font for code, so make it bold.
string(REGEX REPLACE "\\\\f(C|\\(C[RB])" "\\\\fB" page "${page}")
# A heading already starts a paragraph; mandoc warns of a second start.
string(REGEX REPLACE "(\n\\.S[HS])[ \n]([^\n]+)\n\\.[LP]P\n" "\\1 \\2\n" page "${page}")
string(REPLACE "\n.SH NAME\n" "\n.nh\n.ad l\n.SH NAME\n" page "${page}")  # no hyphenation inside options and URLs
file(WRITE ${OUTPUT} "${page}")
