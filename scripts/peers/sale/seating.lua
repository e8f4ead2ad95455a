-- The best seats side by side, by the grid's rule (processing-unit/src/box_office/best_available.rs): the first row
-- that seats the party without leaving a single seat beside it, else the first that seats it at all; there, the middle.
--
-- A row is a text with a letter a seat: `a` for available, `h` held, `s` sold. Each row has a summary of one byte, so
-- that a search reads the summaries and one row, not the hall.
local seating = { PARTY_SEATS_MAX = 8 }

-- A run of this length seats every party without an orphan, so most holds leave the summary as it is.
local AMPLE_SEATS = seating.PARTY_SEATS_MAX + 2
-- Summaries are letters, which mean nothing else in a pattern.
local FIRST_LETTER = 97

local function letter(longest, has_one_shorter)
    return string.char(FIRST_LETTER + 2 * longest + (has_one_shorter and 1 or 0))
end

-- Only a party one smaller than the longest run is left with an orphan there; so that run, and whether there is one
-- shorter by a seat, say all about who fits.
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

-- The row's number, from 1; nothing if none has so many seats side by side.
function seating.best_row(summaries, party)
    local filled = letter(party) .. letter(party, true)
    local roomy = letter(party + 1, true) .. "-" .. letter(AMPLE_SEATS)
    return summaries:find("[" .. filled .. roomy .. "]") or summaries:find(letter(party + 1), 1, true)
end

-- The place of the party's first seat, from 1.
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
