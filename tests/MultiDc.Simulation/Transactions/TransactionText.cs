using System.Text;
using MultiDc.Grains;
using MultiDc.Server.StateMachine;

namespace MultiDc.Simulation.Transactions;

/// <summary>Calls, answers and values in words.</summary>
internal static class TransactionText
{
    public static string Of(object content) => content switch
    {
        WriteCommand write => $"session {write.Session.Value} write {write.Sequence.Value}: {Of(write.Operation)}",
        PrepareOperation prepare => $"prepare {prepare.Attempt} {Of(prepare.Part)}",
        DecideOperation decide => $"decide {decide.Attempt} with vote {decide.Vote} {Of(decide.Part)}",
        FinishOperation finish => $"{(finish.IsCommit ? "commit" : "abort")} {finish.Attempt}",
        SplitCommand step => $"{step.Step} of attempt {step.Attempt}, round {step.Round}, {step.Rows.Length} rows",
        AskOperation ask => $"ask about {ask.Attempt}",
        ForgetDecisionsCommand forget => $"forget {string.Join(' ', forget.Attempts)}",
        BatchOperation batch =>
            $"if [{string.Join(' ', batch.If.Select(static compare => $"{Text(compare.Key)}@{compare.Number}"))}] "
            + $"then [{string.Join("; ", batch.Then.Select(Of))}]",
        AppendOperation append => $"append {Text(append.Key)} {Text(append.Value)}",
        PutOperation put => $"put {Text(put.Key)} {Text(put.Value)}{(put.Lease.IsNone ? "" : $"lease {put.Lease}")}",
        PatchOperation patch => $"patch {Text(patch.Key)}@{patch.Base} to {patch.Length} bytes",
        DeleteOperation delete => $"delete {Text(delete.Key)}",
        GetOperation get => $"get {Text(get.Key)}",
        _ => $"{content}",
    };

    public static string Text(ReadOnlyMemory<byte> bytes) => Encoding.ASCII.GetString(bytes.Span);

    public static string? ValueOf(KeyValueEntry? entry) => entry is null ? null : Text(entry.Value);
}
