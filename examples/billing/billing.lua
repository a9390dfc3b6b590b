-- Subscriptions that are billed each month, for each member, through Stripe.

---@class Subscription
---@field plan "basic"|"pro"
---@field members string[]
---@field card string
---@field start tidelock.Time
---@field months integer how many were billed
---@field id? string that of its first invoice
---@field timer? string renews it

---@class Invoice
---@field customer string
---@field subscription string
---@field issued tidelock.Time
---@field euros string
---@field attempt integer
---@field declines integer
---@field status "charging"|"paid"|"declined"|"needs_authentication"|"needs_card"|"rejected"|"unpaid"
---@field card string
---@field intent? { id: string, client_secret: string } waits for the customer
---@field payment? string
---@field reason? string why the last attempt failed

-- What the script reads of Stripe's PaymentIntent, and of its errors.
---@class Payment
---@field id string
---@field status string
---@field client_secret string
---@field metadata { invoice?: string, attempt?: string }
---@field last_payment_error? Problem

---@alias Problem { code?: string, message?: string, advice_code?: string, payment_intent?: Payment }
---@alias Reply Payment|{ error: Problem }

local time, decimal, random = library("time", 2), library("decimal", 1), state.random()
---@type tidelock.Map<Subscription>
local subscriptions = state.map("subscriptions", { indexes = { member = { "members", each = "members" } } })
---@type tidelock.Map<Invoice>
local invoices = state.map("invoices", { indexes = { status = { "status" } } })
local revenue, stripe = state.value("revenue", "0"), service("stripe")
local PRICES, WITH_TAX, ATTEMPTS, OFFICE = { basic = "4.90", pro = "12.50" }, "1.19", 3, "Europe/Berlin"
local GRACE = 7 * 24 * 3600 * 1000 -- how long an invoice waits for its customer
local commands, queries, internal, routes = {}, {}, {}, {}

-- Each attempt is a PaymentIntent. off_session says that nobody is there to authenticate.
local function charge(id, invoice, card)
  invoice.status, invoice.attempt, invoice.card = "charging", invoice.attempt + 1, card
  invoice.intent, invoice.reason = nil, nil
  invoices:set(id, invoice)
  stripe:request({ method = "POST", path = { "payment_intents" }, form = {
    amount = decimal.mul(invoice.euros, 100, 0), currency = "eur", confirm = true, off_session = true,
    customer = invoice.customer, payment_method = card, metadata = { invoice = id, attempt = invoice.attempt },
  } }, "charged", id, invoice.attempt)
end

-- Answers, webhooks and timers come in any order, so each names its attempt and the status that it expects.
local function current(id, attempt, status)
  local invoice = invoices:get(id)
  return invoice and invoice.attempt == attempt and invoice.status == status and invoice or nil
end

local function become(id, invoice, status)
  invoice.status = status
  if status ~= "needs_authentication" then invoice.intent = nil end
  invoices:set(id, invoice)
  local s = subscriptions:get(invoice.customer) -- it may be a later one than that of the invoice
  if status == "unpaid" and s and s.id == invoice.subscription then commands.cancel(invoice.customer) end
  emit(status, id)
end

local function succeeded(id, attempt, payment)
  local invoice = current(id, attempt, "charging") or current(id, attempt, "needs_authentication")
  if not invoice then return end
  invoice.payment, invoice.reason = payment.id, nil
  revenue:set(decimal.add(revenue:get(), invoice.euros))
  become(id, invoice, "paid")
end

local function declined(id, attempt, problem, payment)
  local invoice = current(id, attempt, "charging")
  if not invoice then return end
  invoice.reason = problem.code
  if problem.code == "authentication_required" then
    invoice.intent = { id = payment.id, client_secret = payment.client_secret }
  elseif problem.advice_code ~= "do_not_try_again" and problem.advice_code ~= "confirm_card_data" then
    invoice.declines = invoice.declines + 1
    return become(id, invoice, invoice.declines < ATTEMPTS and "declined" or "unpaid")
  end
  timer.at(ctx.time() + GRACE, "overdue", id, attempt) -- the same card would fail again
  become(id, invoice, invoice.intent and "needs_authentication" or "needs_card")
end

function internal.charged(answer, id, attempt)
  local body = json.decode(answer.body) ---@type Reply
  local invoice = current(id, attempt, "charging")
  local problem = body.error or {}
  if answer.status == 402 then
    declined(id, attempt, problem, problem.payment_intent)
  elseif answer.status ~= 200 and invoice then -- the request was wrong, and no bank was asked
    invoice.reason = problem.message
    become(id, invoice, "rejected")
  elseif body.status == "succeeded" then -- after "processing", a webhook follows
    succeeded(id, attempt, body)
  end
end

routes["POST /hooks/stripe"] = { webhook = "stripe", run = function(request)
  local event = json.decode(request.body) ---@type { type: string, data: { object: Payment } }
  local payment, paid = event.data.object, event.type == "payment_intent.succeeded"
  if not paid and event.type ~= "payment_intent.payment_failed" or not payment.metadata.invoice then return end
  local id, attempt = payment.metadata.invoice, tonumber(payment.metadata.attempt)
  if paid then succeeded(id, attempt, payment) else declined(id, attempt, payment.last_payment_error, payment) end
end }

-- Charges another card, or gives up without one. The customer could still confirm an open PaymentIntent, and would
-- pay twice, so that is cancelled first.
local function replace(id, invoice, card)
  if invoice.intent then
    stripe:request({ method = "POST", path = { "payment_intents", invoice.intent.id, "cancel" } },
      "cancelled", id, invoice.attempt, card or false)
  elseif card then
    charge(id, invoice, card)
  else
    become(id, invoice, "unpaid")
  end
end

function internal.cancelled(answer, id, attempt, card)
  local invoice = current(id, attempt, "needs_authentication")
  local body = json.decode(answer.body) ---@type Reply
  local payment = body.error and body.error.payment_intent or body
  if not invoice or payment.status ~= "canceled" then return end -- the customer has paid, and a webhook follows
  invoice.intent = nil
  replace(id, invoice, card)
end

function internal.overdue(id, attempt)
  local invoice = current(id, attempt, "needs_authentication") or current(id, attempt, "needs_card")
  if invoice then replace(id, invoice) end
end

-- The id of an invoice cannot be guessed, so its link needs no login.
---@return { body: { issued: string, euros: string, status: string, client_secret?: string, payment_method?: string } }
routes["GET /invoices/{id}"] = function(request)
  local i = invoices:get(request.params.id) or fail("not_found", "there is no such invoice")
  return { body = { issued = time.format(i.issued, OFFICE), euros = i.euros, status = i.status,
    client_secret = i.intent and i.intent.client_secret, payment_method = i.intent and i.card } }
end

-- Months count from the start, so 31 January is followed by 28 February and 31 March.
function internal.renew(customer)
  local s, id = subscriptions:get(customer), random:token()
  s.months, s.timer = s.months + 1, timer.at(time.add(s.start, { months = s.months + 1 }, OFFICE), "renew", customer)
  s.id = s.id or id -- a subscription has the id of its first invoice
  subscriptions:set(customer, s)
  local euros = decimal.mul(decimal.mul(PRICES[s.plan], #s.members), WITH_TAX, 2)
  charge(id, { customer = customer, subscription = s.id, issued = ctx.time(), euros = euros,
    attempt = 0, declines = 0 }, s.card)
  return id
end

function internal.collect(due)
  local rows, more = invoices:page { by = "status", prefix = { "declined" }, limit = 100 }
  for _, row in ipairs(rows) do charge(row[1], row[2], row[2].card) end
  if more then timer.at(due, "collect", due) end
end

---@param plan "basic"|"pro"
---@param members string[]
function commands.subscribe(customer, plan, members, card)
  if subscriptions:has(customer) then fail("subscribed", "the customer has a subscription") end
  if #members < 1 or #members > 50 then fail("bad_members", "a plan has 1 to 50 members") end
  subscriptions:set(customer, { plan = plan, members = members, card = card, start = ctx.time(), months = 0 })
  return internal.renew(customer)
end

function commands.cancel(customer)
  if subscriptions:has(customer) then timer.cancel(subscriptions:get(customer).timer) end
  subscriptions:delete(customer)
end

---@param card string
function commands.pay(id, card)
  local invoice = invoices:get(id) or fail("not_found", "there is no such invoice")
  local status = invoice.status
  if status == "charging" or status == "paid" or status == "unpaid" then fail("bad_status", "the invoice is " .. status) end
  replace(id, invoice, card)
end

---@param name string
function queries.is_member(name) return subscriptions:count { by = "member", prefix = { name } } > 0 end

local function invariant()
  local sum = "0"
  for _, i in invoices:pairs() do
    assert((i.status == "paid") == (i.payment ~= nil) and i.declines <= ATTEMPTS, "an invoice is inconsistent")
    assert((i.status == "needs_authentication") == (i.intent ~= nil), "a PaymentIntent is left open")
    if i.payment then sum = decimal.add(sum, i.euros) end
  end
  assert(decimal.cmp(sum, revenue:get()) == 0, "the revenue is not the sum of the paid invoices")
end

return { name = "billing", version = 1, commands = commands, queries = queries, internal = internal,
  routes = routes, schedules = { collect = { "0 9 * * 1-5", zone = OFFICE } }, invariant = invariant }
