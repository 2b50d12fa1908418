using System.Collections.Immutable;
using Microsoft.Extensions.Options;
using MultiDc.Raft;
using MultiDc.Ring;
using MultiDc.Server.Basics;
using MultiDc.Server.Hosting;
using MultiDc.Server.Replicas.Openings;
using MultiDc.Server.Ring;
using MultiDc.Storage;

namespace MultiDc.Server.Tests.Openings;

/// <summary>
/// The replica in datacenter a is opened, and its group may have changed meanwhile. Each letter is a datacenter with one replica.
/// <code>
/// abc@2.9       the voters a, b and c, as the log says that ends with entry 9 of term 2
/// ade+abc@2.9   a joint configuration
/// b:yes         b accepts. no: the store was rolled back. new: b accepts, and has no vote yet. not: b does not know a as a member
/// b:yes:abc@2.9 the same, and what b knows
/// b:yes:abc@2.9:c the same, and b follows the leader c
/// </code>
/// </summary>
public sealed class ChangedGroupTests
{
    private const string Places = "abcdefg";

    [Theory]

    // Three became five while the replica was away.
    [InlineData("abc@1.5", "abcde", "b:yes:abcde@2.9", "Waiting", "1 of 4 other replicas have accepted this start; 2 are needed")]
    [InlineData("abc@1.5", "abcde", "b:yes:abcde@2.9 d:yes:abcde@2.9", "Accepted", "")]
    [InlineData("abc@1.5", "abc", "b:yes:abcde@2.9 e:yes", "Accepted", "")]
    [InlineData("abc@1.5", "abcde", "b:yes:abcde@2.9 d:no", "Refused", "forgot")]

    // One that lags behind answers after one that does not, or the same one knows less than before.
    [InlineData("abc@1.5", "abcde", "d:not:abcde@2.9 b:yes:abc@1.5", "Waiting", "1 of 4")]
    [InlineData("abc@1.5", "abcde", "b:yes:abcde@2.9 b:yes:abc@1.7", "Waiting", "1 of 4")]
    [InlineData("abcde@2.9", "abcde", "b:yes:abc@2.8", "Waiting", "1 of 4")]

    // A configuration that nobody has committed is gone when there is a later leader.
    [InlineData("ade+abc@1.9", "abcde", "b:yes:abc@1.8", "Waiting", "0 of 2")]
    [InlineData("ade+abc@1.9", "abcde", "b:yes:abc@2.9", "Accepted", "")]

    // One became three, or will.
    [InlineData("a@1.5", "abc", "", "Waiting", "0 of 2 other replicas have accepted this start; 1 are needed")]
    [InlineData("a@1.5", "abc", "b:no", "Refused", "forgot")]
    [InlineData("a@1.5", "abc", "b:not:bc@2.9", "Waiting", "0 of 2 other replicas have accepted this start; 2 are needed")]
    [InlineData("a@1.5", "abc", "b:yes:abc@2.9", "Accepted", "")]
    [InlineData("a@1.5", "abc", "b:new", "Accepted", "")]
    [InlineData("a@1.5", "abcde", "b:new", "Waiting", "1 of 4")]
    [InlineData("abc+a@1.6", "abc", "", "Waiting", "1 are needed")]
    [InlineData("abc+a@1.6", "abc", "b:new:a@1.5", "Accepted", "")]
    [InlineData("a@1.5", "a", "", "Accepted", "")]

    // Three became one.
    [InlineData("a@2.9", "a", "", "Accepted", "")]
    [InlineData("a+abc@2.8", "a", "", "Waiting", "0 of 2")]
    [InlineData("a+abc@2.8", "a", "b:yes:a+abc@2.8", "Accepted", "")]
    [InlineData("abc@1.5", "b", "b:not:b@2.9", "Waiting", "0 of 1")]

    // Both halves must agree.
    [InlineData("ade+abc@1.9", "abcde", "b:yes c:yes", "Waiting", "0 of 2")]
    [InlineData("ade+abc@1.9", "abcde", "d:yes e:yes", "Waiting", "0 of 2")]
    [InlineData("ade+abc@1.9", "abcde", "c:yes d:yes", "Accepted", "")]
    [InlineData("abc@1.5", "abcde", "b:yes:ade+abc@1.9", "Waiting", "0 of 2")]

    // All others were replaced. Only the ring knows where they are.
    [InlineData("abc@1.5", "ade", "", "Waiting", "0 of 2")]
    [InlineData("abc@1.5", "ade", "d:yes:ade@3.9", "Accepted", "")]
    [InlineData("abc@1.5", "ade", "b:yes:abc@1.5 d:not:def@3.9", "Waiting", "0 of 3 other replicas have accepted this start; 2 are needed")]

    // The leader must be among those who accept. One that has left the group names its last leader for good.
    [InlineData("abd@2.9", "abd", "b:yes:abd@2.9:d", "Waiting", "the leader in datacenter d has not answered yet")]
    [InlineData("abd@2.9", "abd", "b:yes:abd@2.9:d d:yes", "Accepted", "")]
    [InlineData("abd@2.9", "abd", "b:yes:abd@2.9 c:yes:bce@1.5:e", "Accepted", "")]
    [InlineData("abd@2.9", "abd", "b:yes:abd@2.9 c:yes:abce@3.5:e", "Waiting", "the leader in datacenter e has not answered yet")]

    // It does not know its group yet, and does not vote.
    [InlineData("@0.0", "abcd", "b:yes:bcd@2.9", "Waiting", "1 of 3 other replicas have accepted this start; 2 are needed")]
    [InlineData("@0.0", "abcd", "b:yes:bcd@2.9 c:yes:bcd@2.9", "Accepted", "")]
    [InlineData("@0.0", "abc", "b:new", "Waiting", "0 of 2")]
    [InlineData("@0.0", "abc", "b:yes", "Accepted", "")]
    public async Task A_majority_of_the_latest_configuration_must_know_the_opening(
        string own, string ring, string answers, string outcome, string detail)
    {
        var places = await PlacesAsync(own, ring);
        var given = new Dictionary<ReplicaPlace, PresentationReply>();
        foreach (var answer in answers.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static text => text.Split(':')))
        {
            DatacenterId? leader = answer.Length > 3 ? Place(answer[3][0]).Datacenter : null;
            var reply = new PresentationReply(Guid.Empty, VerdictOf(answer[1]), answer[1] == "no" ? "it forgot" : "", leader)
            {
                IsNewcomer = answer[1] == "new",
                Known = answer.Length > 2 ? Read(answer[2]) : KnownConfiguration.None,
            };
            places.Learn(reply.Known);
            given[Place(answer[0][0])] = reply;
        }

        var (judged, why) = PresentationAnswers.Judge(places.Group, given);
        Assert.Equal(outcome, judged.ToString());
        Assert.Contains(detail, why);
    }

    [Fact]
    public async Task One_that_is_left_alone_goes_on_while_the_ring_still_lists_those_who_are_gone()
    {
        var group = (await PlacesAsync("a@2.9", "abc")).Group;
        var answers = new Dictionary<ReplicaPlace, PresentationReply>();
        Assert.Equal(PresentationOutcome.Waiting, PresentationAnswers.Judge(group, answers).Outcome);
        Assert.Equal(PresentationOutcome.Accepted, PresentationAnswers.Judge(group with { Wanted = [Place('a')] }, answers).Outcome);
    }

    [Theory]
    [InlineData("abc@1.5", "abc", "", "bc")]
    [InlineData("abc@1.5", "ade", "", "debc")]
    [InlineData("abc@1.5", "ade", "ade@2.9", "de")]
    [InlineData("abc@1.5", "abcde", "ade+abc@2.9", "bcde")]
    [InlineData("abc@1.5", "", "", "bc")]
    [InlineData("abc@1.5", "", "adg@2.9", "bcdg")]
    [InlineData("@0.0", "abc", "", "bc")]
    public async Task Those_are_asked_whom_the_ring_or_the_latest_configuration_names(string own, string ring, string told, string asked)
    {
        var places = await PlacesAsync(own, ring);
        places.Learn(told.Length > 0 ? Read(told) : KnownConfiguration.None);
        Assert.Equal(asked.Order(), places.Group.Seats.Select(static place => place.ToString()[0]).Order());
        Assert.Equal(places.Group.Seats, places.Group.Others);
    }

    [Fact]
    public void What_a_replica_knows_of_its_group_arrives_as_it_was_sent()
    {
        var reply = new PresentationReply(Guid.Empty, PresentationVerdict.Accepted, "", null);
        Assert.True(reply.Known.IsNone);
        var known = Read("ade+abc@2.9");
        Assert.Equal(known, (reply with { Known = known }).Known);
        Assert.Equal(reply, reply with { Known = KnownConfiguration.None });
        Assert.Throws<CodecException>(() => (reply with { Configuration = [99] }).Known);
    }

    private static async Task<GroupPlaces> PlacesAsync(string own, string ring)
    {
        var policies = new RingView(Options.Create(new MultiDcOptions()));
        if (ring.Length > 0)
        {
            policies.Learn(RingSnapshot.Empty.WithKeyspace(new("kv", 1, [.. ring.Select(static c => Place(c).Datacenter)])));
        }

        var known = Read(own);
        var store = new MemoryReplicaStore(new(new("test", Guid.NewGuid())));
        var storage = (await store.OpenAsync(new(OpeningsWorld.A.ToString()), new(known.Configuration)))!;
        var opened = new Opened(storage, new(HashRange.Full, [.. "abc".Select(static c => Place(c).Datacenter)], []), Guid.NewGuid());
        var links = new FakeLinks(OpeningsWorld.A.Datacenter, [.. Places.Select(static c => Place(c).Datacenter)]);
        return new(OpeningsWorld.A, opened, links, policies, () => known);
    }

    private static PresentationVerdict VerdictOf(string word) => word switch
    {
        "yes" or "new" => PresentationVerdict.Accepted,
        "no" => PresentationVerdict.RolledBack,
        _ => PresentationVerdict.NotAMember,
    };

    private static ReplicaPlace Place(char letter) => new(new(letter.ToString()));

    private static KnownConfiguration Read(string text)
    {
        var parts = text.Split('@', '.');
        var halves = parts[0].Split('+')
            .Select(static half => half.Select(static c => GroupMembers.IdOf(Place(c))).ToImmutableArray()).ToArray();
        return new(
            parts[0].Length == 0 ? GroupConfiguration.None : new GroupConfiguration(halves[0])
            {
                OutgoingVoters = halves.Length > 1 ? halves[1] : [],
                Datacenters = parts[0].Replace("+", "", StringComparison.Ordinal).Distinct().ToImmutableSortedDictionary(
                    static c => GroupMembers.IdOf(Place(c)), static c => GroupMembers.TagOf(Place(c).Datacenter)),
            },
            new(new(ulong.Parse(parts[1])), new(ulong.Parse(parts[2]))));
    }
}
