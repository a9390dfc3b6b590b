# The jobs of Sidekiq and their producer; see type program in ../programs_test.go.
require "digest/sha2"
require "set"
require "sidekiq"

Redis.silence_deprecations = true # of what Sidekiq calls
Sidekiq.redis = {network_timeout: Integer(ENV["TIMEOUT"])} if ENV["TIMEOUT"]
Sidekiq.options[:poll_interval_average] = 1

class Work
  include Sidekiq::Worker
  sidekiq_retry_in { 1 } # Sidekiq adds up to 9 s

  FAILED = Set.new

  def perform(job)
    number, kind = job.split
    raise "the first attempt fails" if kind == "retried" && FAILED.add?(number)
    sleep 0.02 while File.exist?("#{ENV["RECORD"]}.hold")
    File.write(ENV["RECORD"], "#{number} #{Digest::SHA256.hexdigest(job)}\n", mode: "a")
  end
end

unless Sidekiq.server?
  $stdout.sync = true
  $stdin.each_line(chomp: true) do |job|
    job.split[1] == "delayed" ? Work.perform_in(2, job) : Work.perform_async(job)
    puts "accepted"
  rescue Redis::BaseError => e
    puts e.inspect
  end
end
