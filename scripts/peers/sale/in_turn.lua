-- Transactions one at a time, for a quorum of two. In Debian's Tarantool, 2.6.0, the third instance's receipt writes a
-- second confirmation (Tarantool's issue 5144). Where transactions overlapped, the master stood still within seconds of
-- load, though both replicas had everything, and then rolled back what waited. With a quorum of three it does not.
local fiber = require("fiber")

local turn = fiber.channel(1)
local marks = box.schema.space.create("marks", { is_local = true })
marks:create_index("primary")

return function(transaction, argument)
    turn:put(true)
    local lsn = box.info.lsn
    local outcome = box.atomic(transaction, argument)
    -- The log is written in order: behind this no second confirmation is under way. The answer need not wait for it.
    fiber.create(function()
        if box.info.lsn ~= lsn then
            marks:replace({ 1 })
        end
        turn:get()
    end)
    return outcome
end
