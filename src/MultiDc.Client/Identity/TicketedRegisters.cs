using MultiDc.Grains;

namespace MultiDc.Client.Identity;

/// <summary>Registers, with the caller's ticket.</summary>
internal sealed class TicketedRegisters(IRegisterGrain inner, ITicketSource tickets) : IRegisterGrain
{
    public Task<ReadResult> ReadAsync(string group, ReadOnlyMemory<byte> key, TimeSpan timeout) =>
        TicketContext.ShowAsync(tickets, () => inner.ReadAsync(group, key, timeout));

    public Task<WriteResult> WriteAsync(string group, WriteOperation operation, TimeSpan timeout) =>
        TicketContext.ShowAsync(tickets, () => inner.WriteAsync(group, operation, timeout));

    public Task<ScanReply> ListKeysAsync(string group, ReadOnlyMemory<byte>? after) =>
        TicketContext.ShowAsync(tickets, () => inner.ListKeysAsync(group, after));
}
