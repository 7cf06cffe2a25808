import{oa as r,pa as o}from"./chunk-W5YQQQL4.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
