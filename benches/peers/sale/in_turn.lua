-- Serialises transactions, for a quorum of two. In Debian's Tarantool 2.6.0, the third instance's acknowledgement writes a
-- second confirmation (Tarantool's issue 5144). With overlapping transactions, the master stalled within seconds of load,
-- although both replicas were up to date, and then rolled back the waiting transactions. A quorum of three is not affected.
local fiber = require("fiber")

local turn = fiber.channel(1)
local marks = box.schema.space.create("marks", { is_local = true })
marks:create_index("primary")

return function(transaction, argument)
    turn:put(true)
    local lsn = box.info.lsn
    local outcome = box.atomic(transaction, argument)
    -- The log is written in order, so no second confirmation is pending after this write. The response need not wait for it.
    fiber.create(function()
        if box.info.lsn ~= lsn then
            marks:replace({ 1 })
        end
        turn:get()
    end)
    return outcome
end
