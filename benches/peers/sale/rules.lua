-- The sale's rules, which run inside Redis and Tarantool. A procedure takes strings and returns one string: `ok` or a
-- rejection code, followed by space-separated values. redis.lua and spaces.lua implement the storage.
--
-- A hold's ID is derived from the idempotency key, and the hold is kept after its seats are freed. A retry therefore finds
-- the first attempt's result without a separate idempotency record. A rejection writes nothing.
local seating = require("seating")

-- Seat number = row number * ROW_PLACES + position in the row. Must match hall.js.
local ROW_PLACES = 1000
-- Lets buyers' requests run between two steps of a mass expiry.
local EXPIRIES_PER_STEP_MAX = 1000

local function parsed(seats_text)
    local seats, row_numbers = {}, {}
    for word in seats_text:gmatch("%d+") do
        local seat = tonumber(word)
        local number = math.floor(seat / ROW_PLACES)
        seats[#seats + 1] = seat
        -- Seats come in ascending order.
        if row_numbers[#row_numbers] ~= number then
            row_numbers[#row_numbers + 1] = number
        end
    end
    return seats, row_numbers
end

local function taken(rows, seats)
    local found
    for _, seat in ipairs(seats) do
        local place = seat % ROW_PLACES
        if rows[(seat - place) / ROW_PLACES]:sub(place, place) ~= "a" then
            found = found and found .. "," .. seat or seat
        end
    end
    return found
end

local function held(hold)
    return "ok " .. hold.expires_at .. " " .. hold.seats
end

return function(store)
    local procedures = {}

    local function mark(event, rows, seats, state)
        local before = {}
        for _, seat in ipairs(seats) do
            local place = seat % ROW_PLACES
            local number = (seat - place) / ROW_PLACES
            local row = rows[number]
            before[number] = before[number] or seating.summary(row)
            rows[number] = row:sub(1, place - 1) .. state .. row:sub(place + 1)
        end
        for number, old in pairs(before) do
            local new = seating.summary(rows[number])
            if new ~= old then
                store.put_summary(event, number, new)
            end
        end
    end

    local function take(hold, seats, rows, has)
        mark(hold.event, rows, seats, "h")
        store.add_hold(hold, rows, has + #seats)
        return held(hold)
    end

    local function give_back(hold, state)
        local seats, row_numbers = parsed(hold.seats)
        local _, has, rows = store.read(hold.event, hold.id, hold.buyer, row_numbers)
        mark(hold.event, rows, seats, "a")
        hold.state = state
        store.put_hold(hold, rows, has - #seats)
    end

    -- Another buyer's hold is reported as not found.
    local function own_hold(event, id, buyer, now)
        local hold = store.hold(event, id)
        if not hold or hold.buyer ~= buyer then
            return nil, "hold_not_found"
        elseif hold.state == "expired" or hold.state == "open" and tonumber(now) >= tonumber(hold.expires_at) then
            return nil, "hold_expired"
        end
        return hold
    end

    function procedures.open(event, row_lengths)
        local rows, summaries = {}, {}
        for length in row_lengths:gmatch("%d+") do
            rows[#rows + 1] = ("a"):rep(tonumber(length))
            summaries[#rows] = seating.summary(rows[#rows])
        end
        store.add_event(event, rows, table.concat(summaries))
        return "ok"
    end

    function procedures.hold(event, id, buyer, limit, expires_at, seats_text)
        local seats, row_numbers = parsed(seats_text)
        local earlier, has, rows = store.read(event, id, buyer, row_numbers)
        if earlier then
            return held(earlier)
        elseif has + #seats > tonumber(limit) then
            return "too_many_seats " .. has
        end
        local refused = taken(rows, seats)
        if refused then
            return "seat_taken " .. refused
        end
        local hold = { event = event, id = id, buyer = buyer, state = "open", expires_at = expires_at, seats = seats_text }
        return take(hold, seats, rows, has)
    end

    function procedures.hold_best(event, id, buyer, limit, expires_at, quantity)
        local party = tonumber(quantity)
        local earlier, has = store.read(event, id, buyer, {})
        if earlier then
            return held(earlier)
        elseif has + party > tonumber(limit) then
            return "too_many_seats " .. has
        elseif party > seating.PARTY_SEATS_MAX then
            return "bad_request"
        end
        local number = seating.best_row(store.summaries(event), party)
        if not number then
            return "not_enough_seats"
        end
        local rows = store.rows(event, { number })
        local first = number * ROW_PLACES + seating.best_place(rows[number], party)
        local seats = {}
        for place = 1, party do
            seats[place] = first + place - 1
        end
        local hold = { event = event, id = id, buyer = buyer, state = "open", expires_at = expires_at }
        hold.seats = table.concat(seats, ",")
        return take(hold, seats, rows, has)
    end

    function procedures.confirm(event, id, buyer, now, payment_reference)
        local hold, refusal = own_hold(event, id, buyer, now)
        if not hold or hold.state == "released" then
            return refusal or "hold_not_found"
        elseif hold.state == "open" then
            local seats, row_numbers = parsed(hold.seats)
            local rows = store.rows(event, row_numbers)
            mark(event, rows, seats, "s")
            hold.state = "sold"
            store.put_hold(hold, rows)
            store.add_sale(hold, payment_reference)
        end
        return "ok " .. hold.seats
    end

    function procedures.release(event, id, buyer, now)
        local hold, refusal = own_hold(event, id, buyer, now)
        if not hold or hold.state == "sold" then
            return refusal or "hold_not_found"
        elseif hold.state == "open" then
            give_back(hold, "released")
        end
        return "ok " .. hold.seats
    end

    function procedures.expire(now)
        for _, hold in ipairs(store.take_due(now, EXPIRIES_PER_STEP_MAX)) do
            if hold.state == "open" then
                give_back(hold, "expired")
            elseif hold.state == "released" then
                store.forget(hold)
            end
        end
        return "ok"
    end

    function procedures.states(event, first_row, last_row)
        local row_numbers = {}
        for number = tonumber(first_row), tonumber(last_row) do
            row_numbers[#row_numbers + 1] = number
        end
        return "ok " .. table.concat(store.rows(event, row_numbers), "", tonumber(first_row), tonumber(last_row))
    end

    function procedures.sales(event)
        local words = { "ok" }
        for _, sale in ipairs(store.sales(event)) do
            words[#words + 1] = sale.id .. ":" .. sale.seats
        end
        return table.concat(words, " ")
    end

    -- A batch is atomic. Each call is prefixed with its word count, and gets one line of the response.
    return function(words)
        local answers, first = {}, 1
        while words[first] do
            local last = first + tonumber(words[first])
            answers[#answers + 1] = procedures[words[first + 1]](unpack(words, first + 2, last))
            first = last + 1
        end
        return table.concat(answers, "\n")
    end
end
