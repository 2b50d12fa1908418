# Reads a TRX file, and prints a filter for "dotnet test" that selects the methods of its failed tests. It avoids display names, because
# they contain the shortened arguments of theories. It prints nothing if a crash or a hang has left tests without a result, or if the
# filter would be too long for a command line.

function attribute(key) {
    return match($0, " " key "=\"[^\"]*") ? substr($0, RSTART + length(key) + 3, RLENGTH - length(key) - 3) : ""
}

/<UnitTestResult / && attribute("outcome") == "Failed" { failed[attribute("testId")] }

/<UnitTest / { id = attribute("id") }

/<TestMethod / && (id in failed) {
    method = attribute("className") "." attribute("name")
    if (!seen[method]++) filter = filter "|FullyQualifiedName=" method
}

/<Text>.*(aborted|crashed|inactivity)/ && !/\[FAIL\]|\[SKIP\]/ { isIncomplete = 1 }

END { if (!isIncomplete && length(filter) < 30000) print substr(filter, 2) }
