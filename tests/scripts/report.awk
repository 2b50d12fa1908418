# Reads TRX files. Prints the ten slowest tests, why tests were skipped, each failure, and the counts. Fails if no test has passed.
# With -v allowedSkips=FILE, a skipped test counts as failed unless its reason begins with a line of that file.

BEGIN { while (allowedSkips != "" && (getline line <allowedSkips) > 0) if (line ~ /^[^#]/) allowed[line] }

function maySkip(reason,    start) {
    for (start in allowed) if (index(reason, start) == 1) return 1
    return allowedSkips == ""
}

function plain(text) {
    gsub(/&lt;/, "<", text); gsub(/&gt;/, ">", text); gsub(/&quot;/, "\"", text); gsub(/&#x[dD];|\r/, "", text); gsub(/&amp;/, "\\&", text)
    return text
}

function attribute(key) {
    return match($0, " " key "=\"[^\"]*") ? substr($0, RSTART + length(key) + 3, RLENGTH - length(key) - 3) : ""
}

function shorten(text) { return length(text) <= 200 ? text : substr(text, 1, 120) " ... " substr(text, length(text) - 74) }

# The problems of a drill are lines of its report, or a list somewhere in its long line of JSON.
function noteProblems(text) {
    if (sub(/^problem  +/, "", text)) problem[++problems] = text
    else if (sub(/.*"problems":\["/, "\"", text)) {
        gsub(/\\"|\\u0022|\\u0027/, "'", text)
        while (match(text, /^"[^"]*"/)) {
            problem[++problems] = substr(text, 2, RLENGTH - 2)
            text = substr(text, RLENGTH + 2)
        }
    }
}

# At most six lines: the first and the last of the message, and up to two problems.
function excerpt(    shown, head, tail, at, text) {
    shown = problems < 2 ? problems : 2
    head = 3 - shown
    tail = lines - 2
    for (at = 1; at <= lines; at++) {
        if (at <= head || at >= tail) text = text "    " (at == tail && tail > head + 1 ? "... " : "") shorten(message[at]) "\n"
    }
    for (at = 1; at <= shown; at++) text = text "    problem " at " of " problems ": " substr(problem[at], 1, 300) "\n"
    return text
}

/<UnitTestResult / {
    outcome = attribute("outcome")
    names[++tests] = plain(attribute("testName"))
    outcomes[tests] = outcome
    split(attribute("duration"), time, ":")
    seconds[tests] = time[1] * 3600 + time[2] * 60 + time[3]
    lines = problems = 0
    if (outcome == "Failed") failures = failures substr(names[tests], 1, 300) "\n"
}

/<\/Results>/ { outcome = "" }

outcome != "" && /<Message>/ { isMessage = 1; sub(/.*<Message>/, "") }

isMessage {
    isMessage = !sub(/<\/Message>.*/, "")
    if (outcome == "NotExecuted") whySkipped[tests] = whySkipped[tests] plain($0)
    if (outcome == "NotExecuted" && !told[$0]++) reasons = reasons "skipped: " plain($0) "\n"
    if (outcome == "Failed" && plain($0) != "") noteProblems(message[++lines] = plain($0))
    if (outcome == "Failed" && !isMessage) failures = failures excerpt()
}

# Tests that a crash or a hang has cut off have no result. The runner tells of them.
/<Text>.*(aborted|crashed|inactivity)/ && !/\[FAIL\]|\[SKIP\]/ {
    sub(/.*<Text>/, ""); sub(/<\/Text>.*/, "")
    cutOff = cutOff "cut off: " FILENAME ": " substr(plain($0), 1, 200) "\n"
}

END {
    print "the slowest tests:"
    for (place = 1; place <= 10 && place <= tests; place++) {
        slowest = 1
        for (test = 2; test <= tests; test++) if (seconds[test] > seconds[slowest]) slowest = test
        name = names[slowest]
        sub(/^MultiDc\./, "", name); sub(/\.Tests\./, ".", name)
        printf "%6.1f s  %s\n", seconds[slowest], substr(name, 1, 130)
        seconds[slowest] = -1
    }

    printf "%s%s%s", reasons, failures, cutOff
    for (test = 1; test <= tests; test++) {
        isSkipped = outcomes[test] == "NotExecuted"
        if (outcomes[test] == "Passed") passed++
        else if (isSkipped && maySkip(whySkipped[test])) skipped++
        else {
            failed++
            print (isSkipped ? "failed, because CI may not skip it: " : "failed: ") substr(names[test], 1, 300)
        }
    }

    printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
    exit passed == 0 || failed > 0
}
