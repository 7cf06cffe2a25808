import{sa as r,ta as o}from"./chunk-YBDBZCE7.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
