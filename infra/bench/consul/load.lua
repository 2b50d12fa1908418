-- The requests of consul.sh, for wrk with one thread. Arguments: put|get|get-consistent KEYS VALUE-BYTES LOAD-NUMBER.
-- Prints "figures REQUESTS SECONDS P50-MS P99-MS", or fails if a request has failed.

local worker, workload, keys, value_bytes, load_number, noise
local puts = 0

-- Global, so that done() can read them from the thread.
wrong_answers, first_wrong_answer = 0, ""

function setup(thread)
    worker = thread
end

function init(args)
    workload, keys, value_bytes, load_number = args[1], tonumber(args[2]), tonumber(args[3]), tonumber(args[4])
    math.randomseed(load_number)
    local bytes = {}
    for i = 1, 2 ^ 18 do
        bytes[i] = string.char(math.random(0, 255))
    end
    noise = table.concat(bytes)
end

function request()
    local path = "/v1/kv/bench/load/" .. math.random(keys)
    if workload ~= "put" then
        return wrk.format("GET", workload == "get" and path or path .. "?consistent")
    end

    -- No value repeats, because a put of the same value changes nothing.
    puts = puts + 1
    local unique = load_number .. "-" .. puts .. "-"
    local from = math.random(#noise - value_bytes)
    return wrk.format("PUT", path, {}, unique .. noise:sub(from + 1, from + value_bytes - #unique))
end

function response(status, _, body)
    if status ~= 200 or (workload == "put" and body:sub(1, 4) ~= "true") then
        wrong_answers = wrong_answers + 1
        if wrong_answers == 1 then
            first_wrong_answer = "; the first: " .. status .. " " .. body
        end
    end
end

function done(summary, latency)
    local errors = summary.errors
    local wrong, lost = worker:get("wrong_answers"), errors.connect + errors.read + errors.write + errors.timeout
    if wrong > 0 or lost > 0 or summary.requests == 0 then
        local first = worker:get("first_wrong_answer")
        print(string.format("%d answers, %d errors of connections, %d wrong answers%s", summary.requests, lost, wrong, first))
        os.exit(1)
    end

    local p50_ms, p99_ms = latency:percentile(50) / 1e3, latency:percentile(99) / 1e3
    print(string.format("figures %d %f %f %f", summary.requests, summary.duration / 1e6, p50_ms, p99_ms))
end
