-- An instance of Debian's Tarantool with the sale as a stored procedure. Every space is synchronous: a write is acknowledged
-- once a quorum of the three instances has it in a synced log.
--
--     tarantool tarantool.lua PORT MASTER_PORT QUORUM     needs its own directory; the master prints `ready` when all are up
local fiber = require("fiber")
local fio = require("fio")

package.path = fio.dirname(arg[0]) .. "/?.lua;" .. package.path

local REPLICAS = 2
local MEMORY_BYTES = 4 * 2 ^ 30
-- Room for a whole batch.
local READ_AHEAD_BYTES = 2 ^ 20
local LOOK_PAUSE_S = 0.05

local port, master_port, quorum = arg[1], arg[2], tonumber(arg[3])
local is_master = port == master_port

box.cfg({
    listen = "127.0.0.1:" .. port,
    replication = not is_master and "127.0.0.1:" .. master_port or nil,
    read_only = not is_master,
    wal_mode = "fsync",
    replication_synchro_quorum = quorum,
    memtx_memory = MEMORY_BYTES,
    readahead = READ_AHEAD_BYTES,
    -- Disables telemetry.
    feedback_enabled = false,
})
if not is_master then
    return
end

local function followers()
    local count = 0
    for _, instance in pairs(box.info.replication) do
        count = count + (instance.downstream and instance.downstream.status == "follow" and 1 or 0)
    end
    return count
end

box.schema.user.grant("guest", "super")
while followers() < REPLICAS do
    fiber.sleep(LOOK_PAUSE_S)
end

local run = require("rules")(require("spaces"))
local atomic = quorum > REPLICAS and box.atomic or require("in_turn")

function sale(words)
    return atomic(run, words)
end

io.stdout:write("ready\n")
io.stdout:flush()
