import{a}from"./chunk-XUG7HVBN.js";import"./chunk-JVGHI7A5.js";import"./chunk-4LGVNLRJ.js";export{a as notificationsOf};
