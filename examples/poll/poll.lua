-- poll: questions with options. Each voter has one vote in a poll, and may change it.

---@class Poll
---@field id integer
---@field question string
---@field options string[]
---@field counts integer[] the votes for each option

---@type tidelock.Map<Poll>
local polls = state.map("polls") -- by id
local votes = state.map("votes", { of = polls }) -- from voter to the number of an option

local function check_text(text)
  if #text < 1 or #text > 200 then fail("bad_text", "a text has 1 to 200 bytes") end
end

return {
  name = "poll",
  version = 1,

  commands = {
    --- Begins a poll.
    ---@param question string
    ---@param options string[] from 2 to 10
    ---@return integer # its id
    ask = function(question, options)
      if #options < 2 or #options > 10 then fail("bad_options", "a poll has 2 to 10 options") end
      check_text(question)
      local poll = { id = polls:len() + 1, question = question, options = options, counts = {} }
      for i, option in ipairs(options) do
        check_text(option)
        poll.counts[i] = 0
      end
      polls:set(poll.id, poll)
      return poll.id
    end,

    --- Casts a vote, or moves it.
    ---@param id integer
    ---@param voter string
    ---@param option integer counted from 1
    ---@return integer[] # the votes for each option
    vote = function(id, voter, option)
      check_text(voter)
      local poll = polls:get(id)
      if not (poll and poll.options[option]) then fail("not_found", "no such poll or option") end
      local before = votes:of(id):get(voter)
      if before then poll.counts[before] = poll.counts[before] - 1 end
      poll.counts[option] = poll.counts[option] + 1
      votes:of(id):set(voter, option)
      polls:set(id, poll)
      return poll.counts
    end,
  },

  queries = {
    --- Returns the newest 20 polls.
    ---@return { id: integer, question: string, options: string[], counts: integer[] }[]
    newest = function()
      local list = {}
      for i, row in ipairs(polls:range { reverse = true, limit = 20 }) do list[i] = row[2] end
      return list
    end,
  },

  invariant = function()
    for id, poll in polls:pairs() do
      for _, option in votes:of(id):pairs() do poll.counts[option] = poll.counts[option] - 1 end
      for _, rest in ipairs(poll.counts) do assert(rest == 0, "poll " .. id .. " is miscounted") end
    end
  end,
}
