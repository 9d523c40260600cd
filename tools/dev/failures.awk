# Prints what failed tests said, from the log of `ctest -V`: the checks of doctest that were not met, and
# the last hundred lines. Tests run side by side; ctest numbers their lines.
BEGIN { last = 100 }
/^[0-9]+: / {
  test = $1 + 0
  text = substr($0, index($0, ": ") + 2)
  lines[test, ++count[test]] = text
  if (text ~ /TEST CASE:/) case_at[test] = count[test]
  if (text ~ /ERROR:|^FAIL:/) wrong[test, ++faults[test]] = count[test] " " case_at[test] + 0
}
function print_lines(test, from, to) {
  for (i = from < 1 ? 1 : from; i <= to && i <= count[test]; i++) print "   | " lines[test, i]
}
/^ *[0-9]+\/[0-9]+ Test +#[0-9]+: .*\*\*\*/ {
  match($0, /#[0-9]+/)
  test = substr($0, RSTART + 1, RLENGTH - 1) + 0
  print "-- failed: " $0
  tail = count[test] - last
  for (n = 1; n <= faults[test] && n <= 20; n++) {
    split(wrong[test, n], at, " ")
    if (at[1] > tail) break
    if (at[2] > 0) print_lines(test, at[2], at[2])
    print_lines(test, at[1], at[1] + 3)
  }
  print "   | ..."
  print_lines(test, tail + 1, count[test])
}
