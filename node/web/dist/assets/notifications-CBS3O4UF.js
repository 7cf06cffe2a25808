import{a}from"./chunk-XFIRDKZ4.js";import"./chunk-Q4E6ZS6F.js";import"./chunk-UXOB5IOD.js";export{a as notificationsOf};
