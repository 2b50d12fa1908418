using MultiDc.Client;
using MultiDc.Raft;
using MultiDc.Trials.Drills.Bank;
using MultiDc.Trials.Drills.Checks;

namespace MultiDc.Trials.Drills.Soak;

/// <summary>Makes the bank's transfers and audits. Each transfer counts itself, because the sum would not show a lost one.</summary>
internal sealed class TransferWorker(SoakClient soak, IRandomSource random)
{
    private readonly CheckedCounter counter = new(soak, $"transfers/{soak.Name}");

    public BankAccounts Accounts { get; } = new(soak.Client, soak.Keyspace, BankOptions.AccountsOf(isHot: false));

    public async Task<bool> StepAsync()
    {
        var transfer = Accounts.ChooseTransfer(random);
        return await counter.CheckAsync(await soak.Client.TransactAsync(soak.Keyspace, MoveAsync, DrillWorkload.Timeout)) is not null;

        async Task MoveAsync(MultiDcTransaction transaction)
        {
            await transfer(transaction);
            transaction.Add(counter.Key, 1);
        }
    }

    public async Task<bool> AuditAsync()
    {
        var sum = await Accounts.SumAsync(soak.Keyspace, DrillWorkload.Timeout);
        return sum is null || sum == Accounts.OpeningSum
            ? sum is not null
            : throw new ViolationException($"the sum of the accounts is {sum}, and not {Accounts.OpeningSum}");
    }
}
