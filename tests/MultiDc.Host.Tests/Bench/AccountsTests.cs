using MultiDc.CommandLine;
using MultiDc.Raft;
using MultiDc.Trials.Bench;

namespace MultiDc.Host.Tests.Bench;

/// <summary>The accounts of the workload "transfer", in a target that can lose money.</summary>
public sealed class AccountsTests
{
    [Fact]
    public async Task Transfers_are_between_two_accounts_and_keep_the_sum()
    {
        var (bank, told, random) = (new Bank(fee: 0), new List<string>(), new SeededRandomSource(1));
        var accounts = new Accounts(bank, 3, told.Add);
        for (var i = 0; i < 100; i++)
        {
            await accounts.TransferAsync(0, i % 3, random, CancellationToken.None);
        }

        await accounts.RequireSumAsync(30, CancellationToken.None);
        Assert.Equal(["the sum of the accounts is still 30"], told);
    }

    [Fact]
    public async Task Lost_money_is_a_violation_and_an_absent_account_is_no_measurement()
    {
        var accounts = new Accounts(new Bank(fee: 1), 3, Assert.Fail);
        await accounts.TransferAsync(0, 0, new SeededRandomSource(1), CancellationToken.None);
        var lost = await Assert.ThrowsAsync<CommandException>(() => accounts.RequireSumAsync(30, CancellationToken.None));
        Assert.Equal((ExitCode.Violation, "the sum of the accounts was 30, and is 29 now"), (lost.ExitCode, lost.Message));

        var tooMany = new Accounts(new Bank(fee: 0), 4, Assert.Fail);
        var absent = await Assert.ThrowsAsync<CommandException>(() => tooMany.SumAsync(CancellationToken.None));
        Assert.Equal(ExitCode.Unavailable, absent.ExitCode);
    }

    private sealed class Bank(int fee) : ITransferTarget
    {
        private readonly Dictionary<string, long> balances = Enumerable.Range(0, 3).ToDictionary(Accounts.NameOf, static _ => 10L);

        public ValueTask<OperationOutcome> TransferAsync(
            int client, string from, string to, int amount, CancellationToken cancellationToken)
        {
            Assert.NotEqual(from, to);
            balances[from] -= amount + fee;
            balances[to] += amount;
            return new(OperationOutcome.Done);
        }

        public ValueTask<long?> GetBalanceAsync(string account, CancellationToken cancellationToken) =>
            new(balances.TryGetValue(account, out var balance) ? balance : null);
    }
}
