import{a}from"./chunk-DRPV2DM7.js";import"./chunk-OA63CQ66.js";import"./chunk-LWYM2VBV.js";export{a as notificationsOf};
