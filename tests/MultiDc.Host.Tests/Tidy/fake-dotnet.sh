#!/usr/bin/env bash
# Stands in for dotnet in RunSandbox, and logs its calls to the file $CALLS. Its output has the form of the real test runner's.
#   HOST_TESTS   how the tests of the project Host end: pass (the default), fail, crash, or vanish without a TRX file
#   MATCHING     a regular expression for the projects in which a filter finds tests (by default all), or "invalid"
set -euo pipefail
if [ "$1" = build ]; then
    echo "$*" >>"$CALLS"
    touch built
fi
[ "$1" = test ] || exit 0

project=$(cut -d . -f 2 <<<"$2")
if [ "$3" = --list-tests ]; then
    echo "The following Tests are available:"
    [ "${MATCHING:-}" != invalid ] || echo "An exception occurred while loading tests. Exception: Incorrect format for TestCaseFilter"
    [[ ! $project =~ ${MATCHING:-.} ]] || echo "    N.C.Good"
    exit
fi

echo "test $project seed=${MULTIDC_FIRST_SEED:-fixed} $4" >>"$CALLS"
ending=pass
[ "$project" != Host ] || ending=${HOST_TESTS:-pass}
[ "$ending" != vanish ] || exit 137
outcome=Passed
[ "$ending" = pass ] || outcome=Failed

[[ $* =~ LogFileName=([^ ]+) ]]
trx=$TEST_RESULTS/${BASH_REMATCH[1]}
cat >"$trx" <<END
<UnitTestResult testId="1" testName="N.C.Good" outcome="Passed" />
<UnitTestResult testId="2" testName="N.C.Theory(text: &quot;a|b&amp;(c)!='&quot;)" outcome="$outcome" />
<UnitTestResult testId="3" testName="N.C.Theory(text: null)" outcome="$outcome" />
<UnitTestResult testId="4" testName="§4.1: a display name" outcome="$outcome" />
</Results>
END
printf '<UnitTest id="%s">\n<TestMethod className="%s" name="%s" />\n' 1 N.C Good 2 N.C Theory 3 N.C Theory 4 N.C+Inner Named >>"$trx"
[ "$ending" != crash ] || echo '<Text>The active test run was aborted. Reason: Test host process crashed</Text>' >>"$trx"
echo "details of $project"
[ "$ending" = pass ]
