import{a}from"./chunk-SRXFBRZN.js";import"./chunk-5V2OM5ZS.js";import"./chunk-AVRB36PD.js";export{a as notificationsOf};
