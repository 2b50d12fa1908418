namespace MultiDc.SignalR.Tests.Support;

public class ChatHub : Hub
{
    public Task Join(string group) => Groups.AddToGroupAsync(Context.ConnectionId, group);

    public Task TellOthers(string group, string text) => Clients.OthersInGroup(group).SendAsync("text", text);
}

public sealed class OtherHub : ChatHub;

public interface INotifierGrain : IGrainWithStringKey
{
    Task TellAsync(string group, string text);
}

public sealed class NotifierGrain(IHubContext<ChatHub> hub) : Grain, INotifierGrain
{
    public Task TellAsync(string group, string text) => hub.Clients.Group(group).SendAsync("text", text);
}
