-- Finds the best adjacent seats: in the first row that fits the party without leaving an orphan (a single free seat), or
-- else in the first row that fits it, and there nearest to the middle. The grid's rule is similar, but never skips a row to
-- avoid an orphan (apps/rules/src/ticketing/box_office/best_available.rs).
--
-- A row is a string with one character per seat: `a` available, `h` held, `s` sold. Each row has a summary of one byte, so
-- that a search reads the summaries and one row, not the hall.
local seating = { PARTY_SEATS_MAX = 8 }

-- A run of this length seats every party without an orphan, so most holds leave the summary as it is.
local AMPLE_SEATS = seating.PARTY_SEATS_MAX + 2
-- Summaries are alphabetic characters, which need no escaping in a Lua pattern.
local FIRST_LETTER = 97

local function letter(longest, has_one_shorter)
    return string.char(FIRST_LETTER + 2 * longest + (has_one_shorter and 1 or 0))
end

-- In the longest run, only a party that is one seat smaller must leave an orphan. The summary therefore needs only that
-- run's length, and whether another run is one seat shorter.
function seating.summary(row)
    local longest, second = 0, 0
    local first, last = row:find("a+")
    while first do
        local length = last - first + 1
        if length >= AMPLE_SEATS then
            return letter(AMPLE_SEATS)
        elseif length > longest then
            longest, second = length, longest
        elseif length < longest and length > second then
            second = length
        end
        first, last = row:find("a+", last + 2)
    end
    return letter(longest, second == longest - 1)
end

-- Returns the row's number, from 1, or nil if no row has enough adjacent seats.
function seating.best_row(summaries, party)
    local filled = letter(party) .. letter(party, true)
    local roomy = letter(party + 1, true) .. "-" .. letter(AMPLE_SEATS)
    return summaries:find("[" .. filled .. roomy .. "]") or summaries:find(letter(party + 1), 1, true)
end

-- Returns the position of the party's first seat, from 1.
function seating.best_place(row, party)
    local best, least = nil, math.huge
    local first, last = row:find("a+")
    while first do
        for place = first, last - party + 1 do
            local leaves_orphan = place - first == 1 or last - place == party
            -- An orphan weighs more than any distance from the middle.
            local fault = math.abs(2 * place + party - 2 - #row) + (leaves_orphan and 2 * #row or 0)
            if fault < least then
                best, least = place, fault
            end
        end
        first, last = row:find("a+", last + 2)
    end
    return best
end

return seating
