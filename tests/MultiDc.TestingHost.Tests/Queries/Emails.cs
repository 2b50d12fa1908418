using System.Security.Cryptography;
using System.Text;
using MultiDc.OrleansProviders;

namespace MultiDc.TestingHost.Tests.Queries;

public interface IEmailGrain : IGrainWithStringKey
{
    Task<bool> AssignAsync(string address, string userId);

    Task ClearAsync(string address);
}

public interface IUserGrain : IGrainWithStringKey
{
    Task<string?> GetEmailAsync();

    Task<Guid> GetStampAsync();

    Task SetEmailAsync(string address, Guid stamp);

    Task<bool> TryReleaseAsync(string address);

    Task DeleteAsync();
}

#region emails
public sealed class Emails(IGrainFactory grains, byte[] secret)
{
    public Task<bool> AssignAsync(string userId, string address) => GrainOf(address).AssignAsync(address.ToLowerInvariant(), userId);

    public Task ClearAsync(string address) => GrainOf(address).ClearAsync(address.ToLowerInvariant());

    private IEmailGrain GrainOf(string address)
    {
        var hash = HMACSHA256.HashData(secret, Encoding.UTF8.GetBytes(address.ToLowerInvariant()));
        return grains.GetGrain<IEmailGrain>(Convert.ToHexString(hash));
    }
}
#endregion

#region email
public sealed class EmailClaim
{
    public string? UserId { get; set; }
}

[GlobalGrain]
public sealed class EmailGrain([PersistentState("claim")] IPersistentState<EmailClaim> claim) : Grain, IEmailGrain
{
    public async Task<bool> AssignAsync(string address, string userId)
    {
        if (claim.State.UserId is { } former && former != userId
            && !await GrainFactory.GetGrain<IUserGrain>(former).TryReleaseAsync(address))
        {
            return false;
        }

        var user = GrainFactory.GetGrain<IUserGrain>(userId);
        var stamp = await user.GetStampAsync();
        claim.State.UserId = userId;
        await claim.WriteStateAsync();
        await user.SetEmailAsync(address, stamp);
        return true;
    }

    public async Task ClearAsync(string address)
    {
        if (claim.State.UserId is { } former && await GrainFactory.GetGrain<IUserGrain>(former).TryReleaseAsync(address))
        {
            await claim.ClearStateAsync();
        }
    }
}
#endregion

#region user
public sealed class User
{
    public string? Email { get; set; }

    public Guid Stamp { get; set; }
}

[GlobalGrain]
public sealed class UserGrain([PersistentState("user")] IPersistentState<User> user) : Grain, IUserGrain
{
    public Task<string?> GetEmailAsync() => Task.FromResult(user.State.Email);

    public Task<Guid> GetStampAsync() => Task.FromResult(user.State.Stamp);

    public Task SetEmailAsync(string address, Guid stamp) =>
        stamp == user.State.Stamp ? SaveAsync(address) : throw new InvalidOperationException("The user has changed. Try again.");

    public async Task<bool> TryReleaseAsync(string address)
    {
        if (user.State.Email == address)
        {
            return false;
        }

        await SaveAsync(user.State.Email);   // the new stamp cancels an assignment that is still on its way
        return true;
    }

    public Task DeleteAsync() => SaveAsync(null);

    private async Task SaveAsync(string? address)
    {
        var before = user.State;
        user.State = new() { Email = address, Stamp = Guid.NewGuid() };
        try
        {
            await user.WriteStateAsync();
        }
        catch
        {
            user.State = before;
            throw;
        }
    }
}
#endregion
