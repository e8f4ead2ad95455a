-- The sale's store in Redis, as a library of functions.
--
-- Calls into Redis are the most expensive part of a script. An event's rows, holds and buyers are therefore fields
-- of one hash: a hold reads them with one command and writes them with another.
local store = {}

local DEADLINES = "deadlines"

local function hash(event)
    return "event:" .. event
end

local function unpacked(event, id, text)
    if not text then
        return nil
    end
    local buyer, state, expires_at, seats = text:match("(%S+) (%S+) (%S+) (%S+)")
    return { event = event, id = id, buyer = buyer, state = state, expires_at = expires_at, seats = seats }
end

local function by_number(row_numbers, values, skipped)
    local rows = {}
    for place, number in ipairs(row_numbers) do
        rows[number] = values[skipped + place]
    end
    return rows
end

local function put(event, fields, rows)
    for number, row in pairs(rows) do
        fields[#fields + 1] = number
        fields[#fields + 1] = row
    end
    redis.call("HSET", hash(event), unpack(fields))
end

function store.add_event(event, rows, summaries)
    put(event, {}, rows)
    redis.call("SET", "summaries:" .. event, summaries)
end

function store.read(event, id, buyer, row_numbers)
    local values = redis.call("HMGET", hash(event), "hold:" .. id, buyer, unpack(row_numbers))
    return unpacked(event, id, values[1]), tonumber(values[2] or 0), by_number(row_numbers, values, 2)
end

function store.hold(event, id)
    return unpacked(event, id, redis.call("HGET", hash(event), "hold:" .. id))
end

function store.rows(event, row_numbers)
    return by_number(row_numbers, redis.call("HMGET", hash(event), unpack(row_numbers)), 0)
end

function store.summaries(event)
    return redis.call("GET", "summaries:" .. event)
end

function store.put_summary(event, row_number, summary)
    redis.call("SETRANGE", "summaries:" .. event, row_number - 1, summary)
end

function store.put_hold(hold, rows, has)
    local text = hold.buyer .. " " .. hold.state .. " " .. hold.expires_at .. " " .. hold.seats
    put(hold.event, { "hold:" .. hold.id, text, has and hold.buyer, has }, rows)
end

function store.add_hold(hold, rows, has)
    store.put_hold(hold, rows, has)
    redis.call("ZADD", DEADLINES, hold.expires_at, hold.event .. " " .. hold.id)
end

function store.take_due(now, most)
    local holds = {}
    for place, name in ipairs(redis.call("ZRANGE", DEADLINES, "-inf", now, "BYSCORE", "LIMIT", 0, most)) do
        holds[place] = store.hold(name:match("(%S+) (%S+)"))
    end
    if #holds > 0 then
        redis.call("ZREMRANGEBYRANK", DEADLINES, 0, #holds - 1)
    end
    return holds
end

function store.forget(hold)
    redis.call("HDEL", hash(hold.event), "hold:" .. hold.id)
end

function store.add_sale(hold, payment_reference)
    redis.call("RPUSH", "sales:" .. hold.event, hold.id .. " " .. hold.seats .. " " .. payment_reference)
end

function store.sales(event)
    local sales = {}
    for place, text in ipairs(redis.call("LRANGE", "sales:" .. event, 0, -1)) do
        local id, seats = text:match("(%S+) (%S+)")
        sales[place] = { id = id, seats = seats }
    end
    return sales
end

local run = require("rules")(store)

-- Keys are not declared, because only Redis Cluster requires that.
redis.register_function("sale", function(_, words)
    return run(words)
end)
