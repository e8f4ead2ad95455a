-- Applies seat changes to the read model of model.js, and ignores any that are older than the stored seat.
-- ARGV[1] is a JSON array of [event, seat, version, state], as strings, with each seat at most once.

-- Positions follow the clock, so that readers' cursors stay valid after Redis has lost its data.
local time = redis.call("TIME")
local position = string.format("%.0f", math.max(time[1] * 1e6 + time[2], (redis.call("GET", "position") or 0) + 1))
redis.call("SET", "position", position)

local events = {}
for _, change in ipairs(cjson.decode(ARGV[1])) do
    local event = events[change[1]] or { seats = {}, changes = {} }
    events[change[1]] = event
    table.insert(event.seats, change[2])
    table.insert(event.changes, change)
end

for key, event in pairs(events) do
    local fields, scores = {}, {}
    for index, stored in ipairs(redis.call("HMGET", "seats:" .. key, unpack(event.seats))) do
        local _, seat, version, state = unpack(event.changes[index])
        if not stored or tonumber(stored:sub(2)) < tonumber(version) then
            local last = #fields
            fields[last + 1], fields[last + 2] = seat, state .. version
            scores[last + 1], scores[last + 2] = position, seat
        end
    end
    if #fields > 0 then
        redis.call("HSET", "seats:" .. key, unpack(fields))
        redis.call("ZADD", "changed:" .. key, unpack(scores))
    end
end
